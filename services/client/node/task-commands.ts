import { PassThrough, type Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { CallerQuota } from "#core/api";
import { err, type Logger, ok, type Result, type Timers } from "#core/base";
import { type AnswerFrame, commandChannels, type CommandInput, type CommandRequest, type NodeAnswer } from "#core/rpc";
import type { AllocRunner } from "#client/alloc";
import type { ExecSession } from "#client/driver/contract";

/** The maximum number of commands that users may run on one node at the same time. */
const COMMANDS_MAX = 64;
/** Further commands for namespaces that run few, so that one team cannot keep the others out of their tasks. */
const COMMANDS_RESERVE = { each: 4, all: 32 };
/** The interval at which a command checks that its task still runs. */
const TASK_CHECK_MS = 1000;

export interface TaskCommandsOptions {
  /** The setting `client.disable_remote_exec`. */
  readonly isDisabled: boolean;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Runs the commands of `alloc exec` and `job action`. A command never outlives its caller or its task. */
export class TaskCommands {
  readonly #options: TaskCommandsOptions;
  readonly #running = new CallerQuota(COMMANDS_MAX, COMMANDS_MAX, COMMANDS_RESERVE);

  constructor(options: TaskCommandsOptions) {
    this.#options = options;
  }

  async start(runner: AllocRunner, request: CommandRequest, caller: AbortSignal): Promise<Result<NodeAnswer>> {
    const { allocId, task } = request;
    const refusal = this.#refusal(runner, task, caller);
    if (refusal) return refusal;
    const live = runner.liveTasks().find((candidate) => candidate.task === task);
    if (!live) return err("not_found", `task "${task}" is not running.`);
    const { driver, runId } = live;
    if (!driver.exec) return err("bad_request", `the driver ${driver.name} cannot run commands inside a task`);
    const { namespace } = runner.allocation;
    if (!this.#running.take(namespace))
      return err("too_many", `${COMMANDS_MAX} commands already run on this node; end one of them first`);
    const release = (): void => this.#running.release(namespace);
    const lifetime = this.#lifetime(caller, release, () => runner.liveTasks().some((each) => each.runId === runId));
    const [command, terminal] = [request.command ?? [], request.terminal ?? undefined];
    const session = await driver.exec(runId, { command, terminal }, lifetime.signal);
    if (!session.ok) {
      lifetime.abort();
      return session;
    }
    // The arguments are left out, because they may contain secrets.
    this.#options.logger.log("info", "running a command inside a task", { allocId, task, program: command[0] });
    return ok(answerOf(session.value, lifetime));
  }

  #refusal(runner: AllocRunner, task: string, caller: AbortSignal): Result<never> | undefined {
    if (caller.aborted) return err("cancelled", "the caller hung up");
    if (this.#options.isDisabled)
      return err("denied", "this node does not allow commands inside tasks: client.disable_remote_exec is set");
    return runner.hasTask(task) ? undefined : err("bad_request", `unknown task name "${task}"`);
  }

  /** Returns a controller that aborts when the caller is gone or the task has ended. */
  #lifetime(caller: AbortSignal, ended: () => void, isTaskRunning: () => boolean): AbortController {
    const lifetime = new AbortController();
    const { signal } = lifetime;
    const check = (): void => {
      if (!signal.aborted && isTaskRunning()) this.#options.timers.after(TASK_CHECK_MS, check);
      else lifetime.abort();
    };
    signal.addEventListener("abort", ended);
    caller.addEventListener("abort", () => lifetime.abort());
    check();
    return lifetime;
  }
}

function answerOf(session: ExecSession, lifetime: AbortController): NodeAnswer {
  const frames = new PassThrough({ objectMode: true, highWaterMark: 2 });
  const put = (frame: AnswerFrame, done?: () => void): void => {
    if (frames.writable) frames.write(frame, done);
  };
  const copy = (output: Readable, file: string): Promise<void> => {
    const framer = new Writable({ write: (data: Buffer, _encoding, done) => put({ file, offset: 0, data }, done) });
    return pipeline(output, framer, { signal: lifetime.signal });
  };
  const finish = async (): Promise<void> => {
    await Promise.allSettled([
      copy(session.stdout, commandChannels.stdout),
      copy(session.stderr, commandChannels.stderr),
    ]);
    put({ file: commandChannels.exit, offset: await session.exited });
    frames.end();
    lifetime.abort();
  };
  // Write errors are ignored, because a command may exit without reading its input.
  session.stdin.on("error", () => undefined);
  void finish();
  return { frames, send: (input) => deliver(input, session, () => put({ file: commandChannels.taken, offset: 0 })) };
}

function deliver({ data, isLast, size }: CommandInput, session: ExecSession, taken: () => void): void {
  const { stdin } = session;
  if (size) session.resize(size.rows, size.columns);
  if (data && stdin.writable) stdin.write(data, taken);
  else taken();
  if (isLast && stdin.writable) stdin.end();
}
