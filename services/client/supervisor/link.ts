import { existsSync, statSync } from "node:fs";
import { createConnection, type Socket } from "node:net";
import { constants } from "node:os";
import { dirname } from "node:path";
import { err, failureOf, type Logger, ok, product, type Result, type TimerHandle, type Timers } from "#core/base";
import type { ProcessIdentity } from "#client/process";
import { sleep } from "#client/waiting";
import { Guards } from "./guards.ts";
import {
  isPrivate,
  readNumber,
  recordedRuns,
  runPlaces,
  supervisorEntry,
  supervisorPlaces,
  type SupervisorPlaces,
} from "./places.ts";
import {
  type Answer,
  encodeFrame,
  type Event,
  FRAME_BYTES_MAX,
  FrameReader,
  type Hello,
  PROTOCOL_OLDEST,
  PROTOCOL_VERSION,
  type Request,
  type RunExit,
  type RunRequest,
  type RunStatus,
} from "./protocol.ts";
import { currentSupervisors, killSupervisor, type SpawnedSupervisor, spawnSupervisor } from "./spawn.ts";

export interface SupervisorLinkOptions {
  /** Only the agent's user may enter this directory. It continues to exist when the agent exits. */
  readonly directory: string;
  readonly timers: Timers;
  readonly logger: Logger;
  /** The built main.js. Only tests set it. */
  readonly entry?: string | undefined;
}

/** Receives what happens to a run. */
export interface RunListener {
  exited(exit: RunExit): void;
  outputLost?(bytes: number, cause: string): void;
  /** Receives a message for the owner of the task. */
  noticed?(message: string): void;
}

interface Pending {
  readonly request: Request;
  readonly settle: (result: Result<unknown>) => void;
  /** Whether a supervisor may have received the request. It cannot be taken back then. */
  isSent: boolean;
}

/** A connection after its greeting, with the reader that holds incomplete messages. */
interface Conversation {
  readonly socket: Socket;
  readonly reader: FrameReader;
}

const lostRun: RunExit = { code: -1, signal: 0, unknownCause: "the supervisor's record of the run is gone" };

/**
 * The timeout for an answer. It restarts as long as the supervisor sends other messages, because it may just be busy.
 */
const ANSWER_MS = 15_000;
/** The last part of `ANSWER_MS`, which has a timer of its own. */
const LAST_READ_MS = 2_000;
const ANSWER_TRIES = 20;
const GREETING_MS = 5_000;
const CONNECT_EVERY_MS = 20;
const RECONNECT_MS = 1_000;
/** The maximum number of connection attempts. With the pauses between them, they take ten seconds. */
const CONNECT_TRIES = 500;
const PENDING_MAX = 20_000;

/**
 * The agent's connection to the supervisor. It starts a supervisor when the first run needs one, and another one if
 * that dies. Unanswered requests are then sent again. This is safe, because a run with a given id is started only once.
 *
 * A start or a signal that has been sent does not time out, because a stalled supervisor still carries it out when it
 * continues. Reporting a failure would make the caller start the task a second time, or kill it without a grace period.
 */
export class SupervisorLink {
  readonly #options: SupervisorLinkOptions;
  readonly #places: SupervisorPlaces;
  readonly #guards: Guards;
  readonly #pending = new Map<number, Pending>();
  readonly #listeners = new Map<string, RunListener>();
  #socket: Socket | undefined;
  #spawned: SpawnedSupervisor | undefined;
  #connecting: Promise<Result<void>> | undefined;
  #discardingOthers: Promise<void> | undefined;
  #lastId = 0;
  /** The number of messages from the supervisor. */
  #heardCount = 0;
  #isClosed = false;

  constructor(options: SupervisorLinkOptions) {
    this.#options = options;
    this.#places = supervisorPlaces(options.directory);
    const notify = (runId: string, message: string) => this.#listeners.get(runId)?.noticed?.(message);
    this.#guards = new Guards(this.#places.runs, options.logger, notify);
  }

  /** Drivers enter the runs that they start without the supervisor, because these can lock pipes and files too. */
  get outsideRuns(): Guards["outsideRuns"] {
    return this.#guards.outsideRuns;
  }

  /** Whether there are any runs. This does not start a supervisor. */
  get hasRuns(): boolean {
    return this.runIds.length > 0;
  }

  /** The ids of all runs, according to their files. */
  get runIds(): readonly string[] {
    return recordedRuns(this.#places.runs);
  }

  async start(run: RunRequest, listener: RunListener): Promise<Result<RunStatus>> {
    // Refuse an oversized request here. The supervisor would disconnect on receiving it, and it would be resent after
    // every reconnect, ahead of all other requests.
    if (encodeFrame({ op: "start", run, id: Number.MAX_SAFE_INTEGER }).length > FRAME_BYTES_MAX)
      return err(
        "too_large",
        `the task's arguments and variables exceed ${FRAME_BYTES_MAX} bytes; pass long values in files`,
      );
    // An allocation whose state was lost starts again with the id of a run that is being discarded.
    if (this.#discardingOthers) await this.#discardingOthers;
    this.#listeners.set(run.runId, listener);
    this.#guards.files.add(run.runId, run.cgroup);
    const started = (await this.#ask({ op: "start", run })) as Result<RunStatus>;
    if (!started.ok) this.#forget(run.runId);
    else if (started.value.exit) this.#exited(started.value);
    return started;
  }

  /**
   * Ends the runs of earlier agents that are not in `claimed`. Several drivers call this, but the work is done only
   * once.
   */
  discardOthers(claimed: ReadonlySet<string>): Promise<void> {
    this.#discardingOthers ??= this.#discardOthersNow(claimed);
    return this.#discardingOthers;
  }

  async #discardOthersNow(claimed: ReadonlySet<string>): Promise<void> {
    const listed = this.hasRuns ? await this.list() : undefined;
    const others = listed?.ok ? listed.value.filter(({ runId }) => !claimed.has(runId)) : [];
    await Promise.all(others.map((status) => this.#discard(status)));
  }

  /** Returns the named pipes of a run, so that processes that the supervisor has not started can write to its log. */
  pipesOf(runId: string): { readonly stdout: string; readonly stderr: string } {
    const { stdout, stderr } = runPlaces(this.#places.runs, runId);
    return { stdout, stderr };
  }

  /** The time at which the shell of a run has recorded its exit status. This needs no answer from the supervisor. */
  exitTimeMs(runId: string): number | undefined {
    const { exit } = runPlaces(this.#places.runs, runId);
    return readNumber(exit) === undefined ? undefined : statSync(exit, { throwIfNoEntry: false })?.mtimeMs;
  }

  /** Kills and forgets a run, if it exists. */
  async discard(runId: string): Promise<void> {
    if (existsSync(runPlaces(this.#places.runs, runId).record)) await this.#discard({ runId, pid: 0 });
  }

  /** Kills a run and forgets it. Resolves when it has ended, or after a while if it cannot be killed. */
  async #discard({ runId, exit }: RunStatus): Promise<void> {
    if (exit === undefined) await this.#kill(runId);
    const released = await this.release(runId);
    if (!released.ok) this.#listeners.set(runId, { exited: () => void this.release(runId) });
  }

  #kill(runId: string): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.timers.after(ANSWER_MS, resolve);
      const exited = (): void => {
        timer.cancel();
        resolve();
      };
      void this.signal(runId, constants.signals.SIGKILL);
      void this.attach(runId, { exited }).then((attached) => attached.ok || exited());
    });
  }

  /** Listens to a run that was started earlier, by this agent or a previous one. */
  async attach(runId: string, listener: RunListener): Promise<Result<RunStatus>> {
    this.#listeners.set(runId, listener);
    const listed = await this.#ask({ op: "list" });
    if (!listed.ok) return listed;
    const found = (listed.value as readonly RunStatus[]).find((status) => status.runId === runId);
    if (found === undefined) {
      this.#listeners.delete(runId);
      return err("not_found", `the supervisor knows no run ${runId}`);
    }
    if (found.exit) this.#exited(found);
    return ok(found);
  }

  async list(): Promise<Result<readonly RunStatus[]>> {
    return (await this.#ask({ op: "list" })) as Result<readonly RunStatus[]>;
  }

  async signal(runId: string, signal: number): Promise<Result<void>> {
    return (await this.#ask({ op: "signal", runId, signal })) as Result<void>;
  }

  /** Removes the files of a run whose end has been recorded elsewhere. */
  async release(runId: string): Promise<Result<void>> {
    this.#forget(runId);
    return (await this.#ask({ op: "release", runId })) as Result<void>;
  }

  /** Asks the supervisor to exit if it has no runs. Returns true if it has agreed. */
  async leave(): Promise<boolean> {
    if (this.#socket === undefined && this.#connecting === undefined) return false;
    const left = await this.#ask({ op: "leave" });
    return left.ok && left.value === true;
  }

  /** Closes the connection. The supervisor and its runs continue. */
  close(): void {
    this.#isClosed = true;
    this.#guards.close();
    this.#socket?.destroy();
    for (const id of this.#pending.keys()) this.#settle(id, err("unavailable", "the agent is stopping"));
  }

  /**
   * Kills the supervisor and returns its process. The next supervisor learns from the files of the runs how they have
   * ended.
   */
  end(): ProcessIdentity | undefined {
    this.close();
    return killSupervisor(this.#places);
  }

  #forget(runId: string): void {
    this.#listeners.delete(runId);
    this.#guards.files.delete(runId);
  }

  #ask(request: Request): Promise<Result<unknown>> {
    if (this.#isClosed) return Promise.resolve(err("unavailable", "the agent is stopping"));
    if (this.#pending.size >= PENDING_MAX)
      return Promise.resolve(err("too_many", "too many requests to the supervisor"));
    return new Promise((resolve) => {
      const id = ++this.#lastId;
      const timer = this.#awaitSilence(() => this.#unanswered(id));
      const settle = (result: Result<unknown>): void => {
        timer.cancel();
        resolve(result);
      };
      const pending = { request, settle, isSent: false };
      this.#pending.set(id, pending);
      if (this.#socket) send(this.#socket, id, pending);
      else void this.#connect();
    });
  }

  #unanswered(id: number): void {
    const { request, isSent } = this.#pending.get(id) as Pending;
    if (!isSent || (request.op !== "start" && request.op !== "signal"))
      return this.#settle(id, err("timeout", "the supervisor did not answer"));
    this.#options.logger.log("warn", `the supervisor has not answered a ${request.op} yet; the agent keeps waiting`, {
      run: request.op === "start" ? request.run.runId : request.runId,
      hint: `if it hangs, kill the process named in ${this.#places.self}; tasks keep running, and another one takes over`,
    });
  }

  /**
   * Calls back when the supervisor has sent nothing for a while, or when the timeout has restarted `ANSWER_TRIES`
   * times. After this process was suspended or blocked, timers fire before waiting input is read. The wait therefore
   * has two parts, so that an answer that has long arrived is read during the second.
   */
  #awaitSilence(act: () => void): TimerHandle {
    const { timers } = this.#options;
    let timer: TimerHandle;
    const wait = (triesLeft: number): void => {
      const heardBefore = this.#heardCount;
      const judge = (): void => (this.#heardCount === heardBefore || triesLeft === 0 ? act() : wait(triesLeft - 1));
      timer = timers.after(ANSWER_MS - LAST_READ_MS, () => (timer = timers.after(LAST_READ_MS, judge)));
    };
    wait(ANSWER_TRIES);
    return { cancel: () => timer.cancel() };
  }

  #connect(): Promise<Result<void>> {
    this.#connecting ??= this.#connectNow()
      .catch((thrown: unknown) => err("io", `the supervisor cannot be started: ${failureOf(thrown).message}`))
      .then((result: Result<void>) => {
        this.#connecting = undefined;
        if (!result.ok) this.#failed(result.failure.message);
        return result;
      });
    return this.#connecting;
  }

  /**
   * Fails the pending requests, except for starts that the last supervisor may have carried out. If there are runs,
   * tries to connect again later, because a supervisor must read their output.
   */
  #failed(message: string): void {
    for (const [id, { request, isSent }] of this.#pending)
      if (!isSent || request.op !== "start") this.#settle(id, err("unavailable", message));
    if (this.#listeners.size === 0 || this.#isClosed) return;
    this.#options.timers.after(RECONNECT_MS, () => {
      if (this.#socket === undefined && !this.#isClosed) void this.#connect();
    });
  }

  async #connectNow(): Promise<Result<void>> {
    // A supervisor that waits for a locked pipe cannot even answer the greeting.
    for (const { pid } of currentSupervisors(this.#places)) this.#guards.watch(pid);
    const reached = (await this.#reach()) ?? (await this.#startAndReach());
    if (reached === undefined || this.#isClosed) {
      reached?.socket.destroy();
      return err("unavailable", "the supervisor of this node cannot be started", { hint: `see ${this.#places.log}` });
    }
    this.#adopt(reached);
    return ok(undefined);
  }

  /** Starts a supervisor. If it dies before it can be reached, starts another one. */
  async #startAndReach(): Promise<Conversation | undefined> {
    let spawned: SpawnedSupervisor | undefined;
    for (let tries = 0; tries < CONNECT_TRIES && !this.#isClosed; tries++) {
      if (spawned === undefined || spawned.hasEnded) {
        // Kill any old supervisor first. With two of them, each would read only a part of the tasks' output.
        killSupervisor(this.#places);
        // One that is still starting has not recorded its identity yet.
        this.#spawned?.kill();
        spawned = this.#spawned = spawnSupervisor(this.#options.entry ?? supervisorEntry(), this.#places);
        this.#guards.watch(spawned.pid);
      }
      await sleep(this.#options.timers, CONNECT_EVERY_MS);
      const reached = await this.#reach();
      if (reached) return reached;
    }
    return undefined;
  }

  /**
   * Connects to a running supervisor if its protocol version is supported. If it belongs to another release and has no
   * runs, it is asked to exit.
   */
  async #reach(): Promise<Conversation | undefined> {
    const opened = isPrivate(dirname(this.#places.socket)) ? await open(this.#places.socket) : undefined;
    const socket = opened ?? this.#spawned?.takeConnection();
    if (socket === undefined) return undefined;
    const reader = new FrameReader();
    const hello = await greet(socket, reader, this.#options.timers);
    const isOutdated = hello !== undefined && hello.version !== product.version && hello.runs === 0;
    if (hello === undefined || isOutdated || hello.protocol < PROTOCOL_OLDEST || hello.protocol > PROTOCOL_VERSION) {
      if (isOutdated) socket.end(encodeFrame({ id: 0, op: "leave" }));
      else socket.destroy();
      return undefined;
    }
    return { socket, reader };
  }

  #adopt({ socket, reader }: Conversation): void {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => this.#received(socket, reader, chunk));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.#lost());
    for (const [id, pending] of this.#pending) send(socket, id, pending);
    if (this.#listeners.size > 0) void this.#catchUp();
  }

  /**
   * Reports exits that happened while there was no connection, and runs that the supervisor no longer knows. A run that
   * was started after the list was requested is missing from it. That run does not count as lost, because only
   * listeners that existed before the request are told.
   */
  async #catchUp(): Promise<void> {
    const starts = [...this.#pending.values()].flatMap(({ request }) => (request.op === "start" ? [request.run] : []));
    const asked = new Set(starts.map((run) => run.runId));
    const expected = [...this.#listeners].filter(([runId]) => !asked.has(runId));
    const listed = await this.list();
    if (!listed.ok) return;
    const found = new Map(listed.value.map((status) => [status.runId, status]));
    for (const [runId, listener] of expected) {
      const status = found.get(runId) ?? { runId, pid: 0, exit: lostRun };
      if (status.exit && this.#listeners.get(runId) === listener) this.#exited(status);
    }
  }

  #lost(): void {
    this.#socket = undefined;
    if (this.#isClosed) return;
    if (this.#listeners.size + this.#pending.size === 0) return;
    this.#options.logger.log("warn", "the supervisor ended; starting another", { directory: this.#places.directory });
    void this.#connect();
  }

  #received(socket: Socket, reader: FrameReader, chunk: Buffer): void {
    const messages = reader.push(chunk);
    if (!messages.ok) return void socket.destroy();
    for (const message of messages.value as readonly (Answer | Event)[]) {
      this.#heardCount++;
      if ("event" in message) this.#heard(message);
      else this.#answered(message);
    }
  }

  #answered(answer: Answer): void {
    this.#settle(answer.id, answer.ok ? ok(answer.value) : err(answer.code ?? "io", answer.message));
  }

  #heard(message: Event): void {
    if (message.event === "exited") this.#exited(message.status);
    else this.#listeners.get(message.runId)?.outputLost?.(message.bytes, message.cause);
  }

  /** Reports the exit of a run once, and then forgets its listener. */
  #exited(status: RunStatus): void {
    const listener = this.#listeners.get(status.runId);
    if (listener === undefined || status.exit === undefined) return;
    this.#listeners.delete(status.runId);
    listener.exited(status.exit);
  }

  #settle(id: number, result: Result<unknown>): void {
    this.#pending.get(id)?.settle(result);
    this.#pending.delete(id);
  }
}

function send(socket: Socket, id: number, pending: Pending): void {
  pending.isSent = true;
  socket.write(encodeFrame({ ...pending.request, id }));
}

export function open(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = createConnection(path);
    socket.once("connect", () => resolve(socket));
    socket.once("error", () => {
      socket.destroy();
      resolve(undefined);
    });
  });
}

/**
 * Exchanges greetings with the supervisor. Events that arrive at the same time are ignored, because the list of runs
 * that is requested next contains them.
 */
function greet(socket: Socket, reader: FrameReader, timers: Timers): Promise<Hello | undefined> {
  return new Promise((resolve) => {
    const finish = (hello: Hello | undefined): void => {
      timer.cancel();
      socket.removeAllListeners("data").removeAllListeners("close");
      resolve(hello);
    };
    const timer = timers.after(GREETING_MS, () => finish(undefined));
    socket.once("close", () => finish(undefined));
    socket.on("data", (chunk: Buffer) => {
      const messages = reader.push(chunk);
      if (!messages.ok) return finish(undefined);
      const answer = (messages.value as readonly (Answer | Event)[]).find((message) => "id" in message);
      if (answer && "id" in answer) finish(answer.ok ? (answer.value as Hello) : undefined);
      return undefined;
    });
    socket.write(encodeFrame({ id: 0, op: "hello", protocol: PROTOCOL_VERSION }));
  });
}
