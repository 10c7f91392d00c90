import { join } from "node:path";
import { type ProcessSession, startSession } from "#client/process";
import { type AgentProcess, type AllocRow, checkout, until } from "#test/support";

/** A `drover` command in a child process. A test can read its output while it runs. */
export class RunningCommand {
  readonly session: ProcessSession;
  output = "";

  private constructor(session: ProcessSession) {
    this.session = session;
    for (const stream of [session.stdout, session.stderr])
      stream.on("data", (bytes: Buffer) => (this.output += bytes.toString()));
  }

  static async start(
    { address }: AgentProcess,
    args: readonly string[],
    terminal?: { rows: number; columns: number },
  ): Promise<RunningCommand> {
    const command = [process.execPath, join(checkout, "bin/drover"), ...args];
    const started = await startSession(
      { command, cwd: "/", env: { DROVER_ADDR: address }, terminal },
      new AbortController().signal,
    );
    if (!started.ok) throw new Error(started.failure.message);
    return new RunningCommand(started.value);
  }

  type(keys: string): void {
    this.session.stdin.write(keys);
  }

  async sees(pattern: RegExp): Promise<RegExpExecArray> {
    try {
      return await until(`the command prints ${pattern}`, () => pattern.exec(this.output) ?? undefined);
    } catch (cause) {
      throw new Error(`${pattern} is missing in: ${this.output.slice(-2000)}`, { cause });
    }
  }
}

/** Waits until a job has this many allocations with a status, and returns their ids. */
export function allocationsOf(
  agent: AgentProcess,
  job: string,
  status = "running",
  count = 1,
): Promise<[string, ...string[]]> {
  return until(`${job} has ${count} allocations that are ${status}`, async () => {
    const all = await agent.call<AllocRow[]>(`/v1/job/${job}/allocations`);
    const ids = all.filter(({ ClientStatus }) => ClientStatus === status).map(({ ID }) => ID);
    return ids.length === count ? (ids as [string, ...string[]]) : undefined;
  });
}
