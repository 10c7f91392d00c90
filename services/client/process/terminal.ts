import { closeSync, constants, openSync, readSync, writeSync } from "node:fs";
import { platform } from "node:os";
import { PassThrough, Writable } from "node:stream";
import { ReadStream } from "node:tty";

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** The request of ioctl(2) that sets the size of a terminal on Linux. */
const TIOCSWINSZ = 0x5414;
/** The delay before a write is retried when the terminal's buffer is full. */
const WRITE_RETRY_MS = 10;
/** The buffer size for the last output of a program. It exceeds the size of the kernel's terminal buffer. */
const REST_BYTES = 256 * 1024;
/** Ctrl-D, which is how the end of the input is expressed on a terminal. */
const END_OF_INPUT = Buffer.from([4]);

/** The functions of the C library for pseudo-terminals (see pty(7)), which Node does not offer. */
interface TerminalCalls {
  readonly unlock: (master: number) => number;
  readonly pathOf: (master: number) => string;
  readonly control: (master: number, request: number, argument: Uint16Array) => number;
}

export async function openTerminal(size: TerminalSize): Promise<Terminal> {
  const calls = await terminalCalls();
  const master = openSync("/dev/ptmx", constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK);
  try {
    calls.unlock(master);
    const terminal = new Terminal(calls, master);
    terminal.resize(size);
    return terminal;
  } catch (cause) {
    closeSync(master);
    throw cause;
  }
}

async function terminalCalls(): Promise<TerminalCalls> {
  const koffi = platform() === "linux" ? await import("koffi").catch(() => undefined) : undefined;
  if (!koffi) throw new Error("a terminal needs Linux and the package koffi; use -t=false to run without a terminal");
  const libc = koffi.default.load(null);
  return {
    unlock: libc.func("int unlockpt(int)"),
    pathOf: libc.func("const char *ptsname(int)"),
    control: libc.func("int ioctl(int, unsigned long, void *)"),
  };
}

/** A pseudo-terminal. A program opens `path`, reads what is written to `input`, and writes to `output`. */
class Terminal {
  readonly path: string;
  readonly output = new PassThrough();
  readonly input = new Writable({
    write: (bytes: Buffer, _encoding, done) => this.#write(bytes, done),
    final: (done) => this.#write(END_OF_INPUT, done),
  });
  readonly #calls: TerminalCalls;
  readonly #master: number;
  /**
   * The program's side of the terminal, held open here too. Once nobody has it open, Node stops reading and loses the
   * last output.
   */
  readonly #slave: number;
  /** This stream owns the master descriptor. */
  readonly #reader: ReadStream;

  constructor(calls: TerminalCalls, master: number) {
    this.#calls = calls;
    this.#master = master;
    this.path = calls.pathOf(master);
    this.#slave = openSync(this.path, constants.O_RDWR | constants.O_NOCTTY);
    this.#reader = new ReadStream(master);
    this.#reader.on("error", () => undefined);
    this.#reader.pipe(this.output, { end: false });
  }

  resize({ rows, columns }: TerminalSize): void {
    if (!this.#reader.destroyed) this.#calls.control(this.#master, TIOCSWINSZ, Uint16Array.of(rows, columns, 0, 0));
  }

  /** Ends `output` after everything that the program has written so far. */
  close(): void {
    this.#reader.unpipe();
    if (!this.#reader.destroyed && !this.output.destroyed) this.output.write(this.#readRest());
    this.output.end();
    this.#reader.destroy();
    closeSync(this.#slave);
  }

  #readRest(): Buffer {
    const buffered = (this.#reader.read() as Buffer | null) ?? Buffer.alloc(0);
    const rest = Buffer.alloc(REST_BYTES);
    let length = 0;
    for (let count = 1; count > 0; length += count)
      count = bytesOrZero(() => readSync(this.#master, rest.subarray(length)));
    return Buffer.concat([buffered, rest.subarray(0, length)]);
  }

  /**
   * Writes input without blocking. Node's own streams write to a terminal synchronously, so a program that does not
   * read would block the agent.
   */
  #write(bytes: Buffer, done: () => void): void {
    if (this.#reader.destroyed) return done();
    const rest = bytes.subarray(bytesOrZero(() => writeSync(this.#master, bytes)));
    if (rest.length === 0) done();
    else setTimeout(() => this.#write(rest, done), WRITE_RETRY_MS);
  }
}

/** Returns 0 if `transfer` throws, because a non-blocking descriptor reports a full or an empty buffer as an error. */
function bytesOrZero(transfer: () => number): number {
  try {
    return transfer();
  } catch {
    return 0;
  }
}
