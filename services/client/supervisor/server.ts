import { once } from "node:events";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { createServer, type Server, Socket } from "node:net";
import { dirname } from "node:path";
import { assert, err, failureOf, ok, product, type Result } from "#core/base";
import { watchFolder } from "#client/log";
import { identify } from "#client/process";
import { writeChecked } from "#client/state";
import { EndSync } from "./end-sync.ts";
import type { Mover } from "./pipe.ts";
import { findTool, isPrivate, recordedRuns, type SupervisorPlaces } from "./places.ts";
import {
  type Answer,
  encodeFrame,
  type Event,
  FrameReader,
  type Hello,
  INHERITED_CONNECTION,
  PROTOCOL_OLDEST,
  PROTOCOL_VERSION,
  type RequestFrame,
  type RunRequest,
  type RunStatus,
} from "./protocol.ts";
import { replacementCheck } from "./replaced-folder.ts";
import { Run, type RunTools, type RunWatcher } from "./run.ts";
import { StartTurns } from "./start-turns.ts";

const RUNS_MAX = 10_000;
const CONNECTIONS_MAX = 16;
/**
 * The interval at which runs are checked. Usually their end is noticed at once, because the folder is watched. The
 * checks are the fallback for a failed watch or a killed shell.
 */
const CHECK_EVERY_MS = 500;
const CHECKS_MAX = 50;
/** The maximum number of events from the folder of the runs in that interval. Tasks cause them through their pipes. */
const FOLDER_EVENTS_MAX = 10_000;
/** A supervisor exits after it has had no runs and no agent for this long. */
const IDLE_MS = 10_000;
/**
 * The maximum backlog of a connection. An agent that reads too slowly is disconnected, and asks for the list of runs
 * when it reconnects.
 */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
const RUN_ID = /^[A-Za-z0-9_-]{1,64}$/;

/**
 * The process that holds the pipes of a node's tasks. It makes no decisions itself, and keeps running when an agent
 * exits.
 */
export class Supervisor implements RunWatcher {
  readonly #places: SupervisorPlaces;
  readonly #exit: () => void;
  readonly #runs = new Map<string, Run>();
  readonly #starting = new Map<string, Promise<Result<Run>>>();
  readonly #connections = new Set<Socket>();
  readonly #server: Server;
  readonly #tools: RunTools;
  readonly #ends: EndSync;
  #idleSinceMs = performance.now();
  #unchecked: string[] = [];
  readonly #startTurns = new StartTurns();
  #isIdentityRecorded = false;
  #replacementChecks: (() => boolean)[] = [];
  #ticking: NodeJS.Timeout | undefined;

  constructor(places: SupervisorPlaces, mover: Mover | undefined, exit: () => void) {
    this.#places = places;
    this.#exit = exit;
    this.#ends = new EndSync(places);
    this.#tools = { mkfifo: tool("mkfifo"), sleep: tool("sleep"), mover };
    this.#server = createServer((socket) => this.#accept(socket));
    this.#server.maxConnections = CONNECTIONS_MAX;
    // A connection that cannot be accepted must not end the process that holds the pipes.
    this.#server.on("error", () => {});
  }

  /** First takes over existing runs, because their tasks may be waiting for a reader, and then accepts connections. */
  async open(): Promise<void> {
    for (const folder of [this.#places.runs, dirname(this.#places.socket)])
      mkdirSync(folder, { recursive: true, mode: 0o700 });
    assert(isPrivate(dirname(this.#places.socket)), `${dirname(this.#places.socket)} is open to other users`);
    this.#recoverAll();
    this.#watchRuns();
    this.#replacementChecks = [this.#places.runs, dirname(this.#places.directory)].map(replacementCheck);
    this.#ticking = setInterval(() => this.#tick(), CHECK_EVERY_MS);
    const listening = await this.#listen();
    if (!listening.ok) {
      process.stderr.write(`only the current agent can reach this supervisor: ${listening.failure.message}\n`);
      const inherited = new Socket({ fd: INHERITED_CONNECTION });
      this.#accept(inherited);
      inherited.write(encodeFrame({ event: "invitation" }));
    }
    this.#recordIdentity();
  }

  /** Creates the socket, which fails while the disk is read-only. */
  async #listen(): Promise<Result<void>> {
    try {
      rmSync(this.#places.socket, { force: true });
      await once(this.#server.listen(this.#places.socket), "listening");
      return ok(undefined);
    } catch (error) {
      return err("io", failureOf(error).message);
    }
  }

  /** Watches the folder of the runs. If the system has no watches left, the regular checks notice the end of tasks. */
  #watchRuns(): void {
    watchFolder(this.#places.runs, {
      eventsMax: FOLDER_EVENTS_MAX,
      periodMs: CHECK_EVERY_MS,
      changed: (name) => this.#seen(name),
      failed: (error) => process.stderr.write(`the end of tasks is noticed later: ${failureOf(error).message}\n`),
    });
  }

  /** Records the identity of this process, so that an agent can end it if it does not answer. */
  #recordIdentity(): void {
    this.#isIdentityRecorded = writeChecked(this.#places.self, 1, identify(process.pid)).ok;
  }

  /** The answer to a start reports what has happened until then, because the task of a failed start never ran. */
  exited(run: Run): void {
    if (this.#runs.get(run.status.runId) === run) this.#tell({ event: "exited", status: run.status });
    this.#ends.ended(run.status.runId);
    this.#syncEnds();
  }

  #syncEnds(): void {
    void this.#ends.advance({ hasAgent: this.#connections.size > 0 });
  }

  outputLost(runId: string, bytes: number, cause: string): void {
    this.#tell({ event: "output-lost", runId, bytes, cause });
  }

  #recoverAll(): void {
    for (const runId of recordedRuns(this.#places.runs)) {
      const run = Run.recover(this.#places.runs, runId, this, this.#tools.mover);
      if (run.ok) this.#runs.set(run.value.status.runId, run.value);
      else if (run.failure.code !== "cancelled") process.stderr.write(`${runId}: ${run.failure.message}\n`);
    }
    this.#checkAll();
  }

  #seen(name: string | null): void {
    if (name === null) this.#checkAll();
    else if (name.endsWith(".exit")) this.#runs.get(name.slice(0, -".exit".length))?.check();
  }

  #checkAll(): void {
    for (const run of this.#runs.values()) run.check();
  }

  /** Checks a few runs at a time. Checking a thousand of them at once would use a tenth of a processor core. */
  #checkSome(): void {
    if (this.#unchecked.length === 0) this.#unchecked = [...this.#runs.keys()];
    for (const runId of this.#unchecked.splice(0, CHECKS_MAX)) this.#runs.get(runId)?.check();
  }

  #tick(): void {
    if (this.#connections.size === 0 && this.#replacementChecks.some((isReplaced) => isReplaced()))
      return void this.#giveWay();
    this.#checkSome();
    this.#syncEnds();
    if (!this.#server.listening) void this.#listen();
    if (!this.#isIdentityRecorded) this.#recordIdentity();
    const isIdle = this.#runs.size + this.#starting.size + this.#connections.size === 0;
    if (this.#isUseless()) this.#retire();
    if (!isIdle || this.#ends.isBusy) this.#idleSinceMs = performance.now();
    else if (performance.now() - this.#idleSinceMs > IDLE_MS) this.#retire();
  }

  /**
   * Exits because the state directory was deleted and another one has taken its place. The runs that the new one does not
   * record are killed, because no agent can find them any more, and they would run beside their replacements for ever.
   */
  async #giveWay(): Promise<void> {
    clearInterval(this.#ticking);
    const copied = new Set(recordedRuns(this.#places.runs));
    const orphans = [...this.#runs].filter(([runId]) => !copied.has(runId));
    await Promise.allSettled(orphans.map(([, run]) => run.abandon()));
    this.#exit();
  }

  /** Removes the socket and the identity of this process, and exits. */
  #retire(): void {
    for (const path of [this.#places.socket, this.#places.self]) rmSync(path, { force: true });
    this.#exit();
  }

  /**
   * Whether this supervisor is useless: its folder was removed, so that nobody can reach it, and all runs have ended.
   */
  #isUseless(): boolean {
    if (existsSync(this.#places.runs)) return false;
    return [...this.#runs.values()].every((run) => run.status.exit !== undefined);
  }

  #accept(socket: Socket): void {
    const reader = new FrameReader();
    this.#connections.add(socket);
    socket.on("close", () => {
      this.#connections.delete(socket);
      this.#syncEnds();
    });
    socket.on("error", () => socket.destroy());
    socket.on("data", (chunk: Buffer) => {
      const messages = reader.push(chunk);
      if (!messages.ok) return socket.destroy();
      for (const message of messages.value) void this.#answer(socket, message as RequestFrame);
      return undefined;
    });
  }

  async #answer(socket: Socket, request: RequestFrame): Promise<void> {
    const result = await this.#handle(request).catch(
      (thrown: unknown) => ({ ok: false, failure: failureOf(thrown) }) as const,
    );
    const answer: Answer = result.ok
      ? { id: request.id, ok: true, value: result.value ?? null }
      : { id: request.id, ok: false, message: result.failure.message, code: result.failure.code };
    if (!socket.destroyed) socket.write(encodeFrame(answer));
  }

  async #handle(request: RequestFrame): Promise<Result<unknown>> {
    switch (request.op) {
      case "hello":
        return this.#greet(request.protocol);
      case "start":
        return this.#start(request.run);
      case "signal":
        return this.#runs.get(request.runId)?.signal(request.signal) ?? noRun(request.runId);
      case "list":
        return this.#list();
      case "release":
        return this.#release(request.runId);
      case "leave":
        return this.#leave();
      default:
        return err("bad_request", "this supervisor does not know the operation");
    }
  }

  /** Lists the runs that existed or were being started when the request arrived. */
  async #list(): Promise<Result<readonly RunStatus[]>> {
    const asked = [...this.#runs.keys(), ...this.#starting.keys()];
    await Promise.all(this.#starting.values());
    return ok(asked.flatMap((runId) => this.#runs.get(runId)?.status ?? []));
  }

  #greet(protocol: number): Result<Hello> {
    if (protocol < PROTOCOL_OLDEST) return err("bad_request", `protocol ${protocol} is no longer supported`);
    const runs = this.#runs.size + this.#starting.size;
    return ok({ protocol: PROTOCOL_VERSION, version: product.version, pid: process.pid, runs });
  }

  async #start(request: RunRequest): Promise<Result<RunStatus>> {
    const { runId } = request;
    if (!RUN_ID.test(runId)) return err("bad_request", `not the id of a run: ${runId}`);
    const known = this.#runs.get(runId);
    if (known) return ok(known.status);
    if (this.#runs.size + this.#starting.size >= RUNS_MAX)
      return err("too_many", `this node already runs ${RUNS_MAX} tasks, and cannot run more`);
    const underway = this.#starting.get(runId) ?? this.#startNew(request);
    const started = await underway;
    return started.ok ? ok(started.value.status) : started;
  }

  #startNew(request: RunRequest): Promise<Result<Run>> {
    const start = () => Run.start(this.#places.runs, request, this.#tools, this);
    const starting = this.#startTurns.run(start).then((started) => {
      this.#starting.delete(request.runId);
      if (started.ok) this.#runs.set(request.runId, started.value);
      return started;
    });
    this.#starting.set(request.runId, starting);
    // The task may have ended before its run was registered, so check it once the answer has been sent.
    void starting.then(() => setImmediate(() => this.#runs.get(request.runId)?.check()));
    return starting;
  }

  #release(runId: string): Result<null> {
    const run = this.#runs.get(runId);
    if (run === undefined) return ok(null);
    if (run.status.exit === undefined) return err("conflict", `run ${runId} has not ended`);
    run.forget();
    this.#runs.delete(runId);
    this.#ends.released(runId);
    return ok(null);
  }

  #leave(): Result<boolean> {
    const isFree = this.#runs.size + this.#starting.size === 0;
    if (isFree) setImmediate(() => this.#retire());
    return ok(isFree);
  }

  #tell(event: Event): void {
    for (const socket of this.#connections) {
      if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy();
      else socket.write(encodeFrame(event));
    }
  }
}

function noRun(runId: string): Result<never> {
  return err("not_found", `no run ${runId}`);
}

function tool(name: string): string {
  const path = findTool(name);
  assert(path !== undefined, () => `this machine has no ${name}`);
  return path;
}
