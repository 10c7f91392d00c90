import { closeSync, openSync, readFileSync, realpathSync } from "node:fs";
import { machine } from "node:os";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { qemuPlugin, qemuTask } from "#core/drivers";
import {
  driverPlugin,
  type ExecRequest,
  type ExecSession,
  type LaunchRequest,
  readTaskConfig,
} from "#client/driver/contract";
import { IsolatingDriver, type Program, ToolProbe } from "#client/driver/isolation";
import { findTool, type RunStatus } from "#client/supervisor";
import { machineArguments, type QemuOptions, refuseMachine } from "./arguments.ts";
import { GuestAgent } from "./guest-agent.ts";
import { findImage } from "./image.ts";
import { pressPowerButton } from "./monitor.ts";
import { execInGuest } from "./session.ts";

export const qemu = driverPlugin("qemu", qemuPlugin, (options, context) => new QemuDriver(options, context));

const KVM = "/dev/kvm";

class QemuDriver extends IsolatingDriver<QemuOptions> {
  readonly name = "qemu";
  protected readonly worksUnisolated = true;
  readonly #probe = new ToolProbe();
  readonly #guestAgents = new WeakMap<RunStatus, GuestAgent>();
  #hasKvm: boolean | undefined;

  protected override findRuntime(): Result<string> {
    return this.options.isolate ? super.findRuntime() : err("denied", 'plugin "qemu" has isolate = false; remove that');
  }

  protected async detect(): Promise<Result<Record<string, string>>> {
    const native = this.#findEmulator(machine());
    const emulator = native.ok ? native : this.#findEmulator("x86_64");
    const output = emulator.ok ? await this.#probe.output(emulator.value, "--version") : emulator;
    if (!output.ok) return output;
    return ok({ version: /version (\d[\d.]*)/.exec(output.value)?.[1] ?? "", kvm: String(this.#canUseKvm(machine())) });
  }

  protected program(request: LaunchRequest): Result<Program> {
    const read = readTaskConfig(this.name, qemuTask, request.config);
    if (!read.ok) return read;
    const config = read.value;
    const refusal = refuseMachine(config, this.options);
    if (refusal !== undefined) return err("denied", refusal);
    const command = this.#findEmulator(config.emulator);
    if (!command.ok) return command;
    const accelerator = config.accelerator || (this.#canUseKvm(config.emulator) ? "kvm" : "tcg");
    if (accelerator === "kvm" && !canOpen(KVM))
      return err("unavailable", `${KVM} cannot be opened; remove accelerator, or constrain the job by driver.qemu.kvm`);
    const image = findImage(
      config.image_path,
      request,
      this.options.image_paths,
      this.capabilities.filesystem !== "none",
    );
    if (!image.ok) return image;
    const args = machineArguments({ ...config, accelerator, image_path: image.value.path }, request);
    if (!args.ok) return args;
    return ok({
      command: command.value,
      args: args.value,
      // QEMU needs a temporary folder for -snapshot. Given /tmp, it would use /var/tmp, which the task does not have.
      env: { TMPDIR: request.env["NOMAD_TASK_DIR"] ?? "." },
      readable: [command.value, join(command.value, "../../share/qemu")],
      writable: image.value.folders,
      devices: accelerator === "kvm" ? [KVM] : [],
    });
  }

  /**
   * Sends a signal to QEMU. SIGINT, SIGTERM, SIGHUP and SIGQUIT would cut the guest's power, so a machine with
   * `graceful_shutdown` is asked to shut down instead.
   */
  override async signal(runId: string, signal: string): Promise<Result<void>> {
    const run = this.runOf(runId);
    if (run && /^(SIG)?(INT|TERM|HUP|QUIT)$/i.test(signal) && (await pressPowerButton(run.pid))) return ok(undefined);
    return super.signal(runId, signal);
  }

  override async exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    const run = this.runOf(runId);
    if (run === undefined) return err("not_found", "the task is not running");
    const agent = this.#guestAgents.get(run) ?? new GuestAgent(run.pid);
    this.#guestAgents.set(run, agent);
    return await execInGuest(agent, request, signal);
  }

  #findEmulator(architecture: string): Result<string> {
    const name = `qemu-system-${architecture}`;
    const found = findTool(name, this.context.hostEnv["PATH"]);
    if (found !== undefined) return ok(realpathSync(found));
    return err("not_found", `${name} is not on the agent's PATH; install QEMU, for example the package qemu-system`);
  }

  #canUseKvm(architecture: string): boolean {
    this.#hasKvm ??= canOpen(KVM) && hasVirtualization();
    return this.#hasKvm && architecture === machine();
  }
}

function canOpen(device: string): boolean {
  try {
    closeSync(openSync(device, "r+"));
    return true;
  } catch {
    return false;
  }
}

/**
 * Says whether the processor supports virtualization. Some virtual machines offer /dev/kvm although their processor
 * does not, and ordinary guests hang if they use it.
 */
function hasVirtualization(): boolean {
  return machine() !== "x86_64" || /\b(vmx|svm)\b/.test(readFileSync("/proc/cpuinfo", "utf8"));
}
