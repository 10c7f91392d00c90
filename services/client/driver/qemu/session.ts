/**
 * Runs a command in a virtual machine. QEMU's guest agent returns output only when a program has exited. The command is
 * therefore connected to named pipes in the guest, and a short script moves each chunk. In all scripts, `$0` is the
 * folder of the pipes.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { Readable, Writable } from "node:stream";
import { err, failureOf, ok, type Result } from "#core/base";
import type { ExecRequest, ExecSession } from "#client/driver/contract";
import type { GuestAgent, GuestScript } from "./guest-agent.ts";

const RENEW_EVERY_MS = 15_000;
const CLEANUP_MS = 30_000;
const EXIT_LOST = 255;

const PREPARE =
  "for tool; do command -v $tool || exit; done; mkdir -m 700 $0 && cd $0 && mkfifo in out err ready && : >lease";
const KILL = "read pid <$0/pid && rm $0/pid && kill -9 -$pid";
const CLEAN_UP = `${KILL}; read guard <$0/guard; rm -r $0; kill -9 -$guard`;
/**
 * Starts the command and two background helpers. The holder (`sleep`) keeps the input open between two chunks. The
 * guard keeps unread output after the command has exited. It also cleans up if the node stops recreating the file
 * `lease`, for example because its agent was killed.
 */
const COMMAND = `echo $$ >$0/pid
exec 4<>$0/out 5<>$0/err 6<$0/out 7<$0/err
(setsid sh -c 'while rm $0/lease; do sleep 60; done; ${CLEAN_UP}' $0 4>&- 5>&- & echo $! >$0/guard)
exec 3<>$0/in <$0/in
(sleep 2147483647 4>&- 5>&- & echo $! >$0/holder)
echo >$0/ready
exec env "$@" >&4 2>&5 3>&- 4>&- 5>&- 6>&- 7>&-`;
/**
 * `READ` and `WRITE` first open their pipe for both reading and writing. Opening only one end would block forever if
 * the command has exited.
 */
const READ = "exec 3<>$0/$1 <$0/$1 3>&-; exec dd bs=65536 count=1";
const WRITE = "exec 3<>$0/in >$0/in 3>&-; exec cat";
const END_INPUT = "kill $(cat $0/holder)";
const RESIZE = 'while [ -d $0 ] && [ ! -s $0/tty ]; do sleep 1; done; stty -F "$(cat $0/tty)" rows $1 cols $2';

export async function execInGuest(
  agent: GuestAgent,
  request: ExecRequest,
  signal: AbortSignal,
): Promise<Result<ExecSession>> {
  const command = new GuestCommand(agent, signal);
  try {
    return ok(await command.start(request));
  } catch (cause) {
    void command.cleanUp();
    return err("bad_request", `cannot run a command in the virtual machine: ${failureOf(cause).message}`);
  }
}

class GuestCommand {
  readonly #agent: GuestAgent;
  readonly #signal: AbortSignal;
  readonly #folder = `/tmp/drover-exec-${randomUUID()}`;
  readonly #over = new AbortController();
  #renewal: NodeJS.Timeout | undefined;
  #wantedSize: readonly string[] | undefined;

  constructor(agent: GuestAgent, signal: AbortSignal) {
    this.#agent = agent;
    this.#signal = AbortSignal.any([signal, this.#over.signal]);
    signal.addEventListener("abort", () => void this.cleanUp(), { signal: this.#over.signal });
  }

  async start(request: ExecRequest): Promise<ExecSession> {
    const tools = ["setsid", ...(request.terminal ? ["script"] : [])];
    if ((await this.#run(PREPARE, tools)).code !== 0)
      throw new Error(`the guest needs a writable /tmp, and ${tools.join(" and ")} from util-linux`);
    const ended = this.#runToEnd(request);
    await this.#run("read line <$0/ready");
    this.#renewal = setInterval(() => void this.#attempt(": >$0/lease"), RENEW_EVERY_MS);
    const stdout = Readable.from(this.#chunks("out"), { objectMode: false });
    const stderr = Readable.from(this.#chunks("err"), { objectMode: false });
    const closed = [stdout, stderr].map((output) =>
      once(output, "close", { signal: this.#signal }).catch(() => undefined),
    );
    const exited = Promise.all([ended, ...closed]).then(([code]) => (this.#signal.aborted ? EXIT_LOST : code));
    void exited.then(() => this.cleanUp());
    const stdin = new Writable({
      write: (input: Buffer, _encoding, done) => void this.#attempt(WRITE, [], { input }).finally(done),
      final: (done) => void this.#attempt(END_INPUT).finally(done),
    });
    return {
      stdin,
      stdout,
      stderr,
      exited,
      resize: (rows, columns) => void (request.terminal && this.#resize(rows, columns)),
    };
  }

  async cleanUp(): Promise<void> {
    clearInterval(this.#renewal);
    if (this.#over.signal.aborted) return;
    this.#over.abort();
    await this.#agent.run({ words: [CLEAN_UP, this.#folder] }, AbortSignal.timeout(CLEANUP_MS)).catch(() => undefined);
  }

  async #runToEnd({ command, env = {}, terminal }: ExecRequest): Promise<number> {
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const words = [...variables, ...(terminal ? onTerminal(command, terminal, this.#folder) : command)];
    const ended = await this.#attempt('exec setsid sh -c "$@"', [COMMAND, this.#folder, ...words]);
    await this.#attempt(KILL);
    return ended?.code ?? EXIT_LOST;
  }

  async *#chunks(pipe: string): AsyncGenerator<Buffer> {
    for (;;) {
      const read = await this.#attempt(READ, [pipe], { hasOutput: true });
      if (!read?.output.length) return;
      yield read.output;
    }
  }

  /**
   * Resizes the terminal. Dragging a window produces many sizes in quick succession, so only the latest one is sent.
   */
  async #resize(rows: number, columns: number): Promise<void> {
    const isResizing = this.#wantedSize !== undefined;
    this.#wantedSize = [String(rows), String(columns)];
    if (isResizing) return;
    for (let sent: readonly string[] = []; sent !== this.#wantedSize; ) {
      sent = this.#wantedSize;
      await this.#attempt(RESIZE, sent);
    }
    this.#wantedSize = undefined;
  }

  /**
   * Runs a script. If the guest agent fails, this aborts the whole command, because a part of its input or output may
   * be lost.
   */
  #attempt(script: string, args: readonly string[] = [], more: Partial<GuestScript> = {}) {
    return this.#run(script, args, more).catch(() => void this.cleanUp());
  }

  #run(script: string, args: readonly string[] = [], more: Partial<GuestScript> = {}): ReturnType<GuestAgent["run"]> {
    return this.#agent.run({ words: [script, this.#folder, ...args], ...more }, this.#signal);
  }
}

function onTerminal(
  command: readonly string[],
  { rows, columns }: NonNullable<ExecRequest["terminal"]>,
  folder: string,
): string[] {
  const quoted = command.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
  const line = `stty rows ${rows} cols ${columns}; tty >${folder}/tty; exec ${quoted}`;
  return ["TERM=xterm", "SHELL=/bin/sh", "script", "--quiet", "--return", "--command", line, "/dev/null"];
}
