import { basename, join, resolve } from "node:path";
import { err, ok, type Result } from "#core/base";
import {
  type DriverCapabilities,
  type DriverContext,
  type DriverFingerprint,
  type ExecRequest,
  type ExecSession,
  healthy,
  type LaunchRequest,
  undetected,
} from "#client/driver/contract";
import { launchFailure, makeExecutable, type RunPlan, SupervisedDriver } from "#client/driver/supervised";
import type { User } from "#client/process";
import {
  bindMount,
  chrootMounts,
  fileSystemOf,
  findInside,
  makeInside,
  mountOf,
  shellLibraries,
} from "./file-system.ts";
import { lockMountPoints } from "./mount-points.ts";
import { findRuntime, SYSTEM_PATH } from "./machine.ts";
import {
  DEFAULT_USER,
  supplementaryGroups,
  grantPrivileges,
  type IsolationOptions,
  type RequestedPrivileges,
} from "./privileges.ts";
import { execInContainer } from "./session.ts";
import { containerSpec } from "./spec.ts";

/** The program that a driver wants to run for a task. */
export interface Program extends RequestedPrivileges {
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Folders and devices of the node that the program needs at their usual paths. */
  readonly readable?: readonly string[];
  readonly writable?: readonly string[];
  readonly devices?: readonly string[];
}

/**
 * The folder for runc's bundles. A bundle contains its task's environment, which may hold secrets, so it goes under
 * /run, which is in memory and empty after a reboot.
 */
const BUNDLES = "/run/drover/containers";

/** The base class of the drivers that run a program with runc. Subclasses detect their tools and choose the program. */
export abstract class IsolatingDriver<Options extends IsolationOptions = IsolationOptions> extends SupervisedDriver {
  protected readonly options: Options;
  /**
   * Whether the driver can also run tasks without isolation. It does so only on nodes with raw_exec enabled, where jobs
   * can run without isolation anyway.
   */
  protected abstract readonly worksUnisolated: boolean;
  #runtime: Result<string>;
  #shellLibraries: readonly string[] | undefined;

  constructor(options: Options, context: DriverContext) {
    super(context);
    this.options = options;
    this.#runtime = this.findRuntime();
  }

  /** Returns the attributes of the driver, or says what must be installed. */
  protected abstract detect(): Promise<Result<Readonly<Record<string, string>>>>;
  protected abstract program(request: LaunchRequest): Result<Program>;

  protected findRuntime(): Result<string> {
    return findRuntime(this.context.ownUid);
  }

  get capabilities(): DriverCapabilities {
    if (!this.#runtime.ok) return { filesystem: "none", canMount: false };
    return { filesystem: "chroot", canMount: true, defaultUser: DEFAULT_USER };
  }

  async fingerprint(): Promise<DriverFingerprint> {
    // The runtime is looked for only until it is found. Otherwise, the driver could stop isolating its tasks while runc
    // is being upgraded.
    if (!this.#runtime.ok) this.#runtime = this.findRuntime();
    const refusal = this.#refusal();
    if (refusal !== undefined) return undetected(refusal);
    const found = await this.detect();
    if (!found.ok) return undetected(found.failure.message);
    return healthy(this.name, { ...found.value, isolated: String(this.#runtime.ok) });
  }

  #refusal(): string | undefined {
    if (this.#runtime.ok || (this.worksUnisolated && this.context.isolation.isOptional)) return undefined;
    const alternative = this.worksUnisolated ? ", or enable raw_exec to allow tasks without isolation" : "";
    return this.#runtime.failure.message + alternative;
  }

  protected plan(request: LaunchRequest): Result<RunPlan> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return err("unavailable", refusal);
    const program = this.program(request);
    if (!program.ok) return program;
    const withEnv = { ...request, env: { ...request.env, ...program.value.env } };
    if (!this.#runtime.ok) return this.planOnHost(withEnv, program.value);
    return this.#planContainer(this.#runtime.value, withEnv, program.value);
  }

  #planContainer(runc: string, request: LaunchRequest, program: Program): Result<RunPlan> {
    const { chrootEnv, clientOptions } = this.context.isolation;
    const { readable = [], writable = [], devices = [] } = program;
    const privileges = grantPrivileges(
      { driver: this.name, options: this.options, clientOptions },
      request.user,
      program,
    );
    if (!privileges.ok) return privileges;
    this.#shellLibraries ??= shellLibraries();
    const trustedByRunc = supplementaryGroups(privileges.value).length > 0 ? ["/etc/group"] : [];
    const needed = [...readable, ...this.#shellLibraries, ...trustedByRunc];
    const ofNode = [...chrootMounts(chrootEnv, needed), ...writable.map((path) => bindMount(path, path, false))];
    const files = fileSystemOf(request, ofNode);
    if (!files.ok) return files;
    const replaced = trustedByRunc.find((path) => !ofNode.includes(mountOf(files.value, path)));
    if (replaced)
      return err(
        "denied",
        `a volume must not cover ${replaced} if the task's user has several groups; choose another destination`,
      );
    const locked = lockMountPoints(files.value, privileges.value.user);
    if (!locked.ok) return locked;
    const binary = findInside(files.value, program.command, request.env["PATH"] ?? SYSTEM_PATH);
    if (!binary.ok) return launchFailure(binary.failure);
    makeExecutable(request.taskDirectory, join(".", binary.value));
    for (const { taskPath } of files.value.nested) makeInside(files.value, taskPath);
    const cwd = resolve("/", program.work_dir ?? "");
    makeInside(files.value, cwd, privileges.value.user);
    const cgroup = this.cgroupOf(request.runId);
    const spec = containerSpec({
      request,
      words: [binary.value, ...program.args],
      cwd,
      env: this.#envInside(request.env, privileges.value.user),
      privileges: privileges.value,
      files: files.value,
      devices: [
        ...devices.map((path) => ({ hostPath: path, taskPath: path, permissions: "rw" })),
        ...(request.devices ?? []),
      ],
      cgroup,
      pidsLimit: this.options.pids_limit,
    });
    // runc runs as root outside the container, so it must never get variables of the job, such as LD_PRELOAD.
    const container = { bundle: join(BUNDLES, basename(cgroup)), spec };
    return ok({ command: runc, args: [], cwd: "/", env: { PATH: SYSTEM_PATH }, cgroup, container });
  }

  /** Replaces the variables that describe the agent's user and folders, unless the job has set them. */
  #envInside(env: Readonly<Record<string, string>>, { name }: User): Readonly<Record<string, string>> {
    const own = Object.entries({ HOME: "/", TMPDIR: "/tmp", USER: name, LOGNAME: name });
    const unset = own.filter(([key]) => env[key] === undefined || env[key] === this.context.hostEnv[key]);
    return { PATH: SYSTEM_PATH, ...env, ...Object.fromEntries(unset) };
  }

  override async exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    const bundle = this.runOf(runId)?.bundle;
    if (bundle === undefined) return super.exec(runId, request, signal);
    return this.#runtime.ok ? execInContainer(this.#runtime.value, bundle, request, signal) : this.#runtime;
  }
}
