import { constants, endianness, platform } from "node:os";
import { shellStarter, type StartShell } from "./shells.ts";

/** Linux system calls that the supervisor needs and Node does not offer. A negative result is a negated errno. */
export interface Kernel {
  /**
   * Moves the content of a pipe into a file at `offset`, with splice(2). It never waits, and returns 0 if the pipe is
   * empty. The bytes are always either in the pipe or in the file, and never only in this process, which may be killed
   * at any time.
   */
  readonly splice: (pipe: number, file: number, offset: number, count: number) => number;
  /** Whether a pipe has something to read now, with poll(2). */
  readonly hasInput: (pipe: number) => boolean;
  /** Creates a named pipe that only this user may open, with mkfifo(3). */
  readonly makePipe: (path: string) => number;
  /** Creates an epoll(7) instance. */
  readonly createEpoll: () => number;
  /** From now on, `awaitEpoll` reports `token` while `descriptor` has something to read. */
  readonly addToEpoll: (epoll: number, descriptor: number, token: number) => number;
  readonly removeFromEpoll: (epoll: number, descriptor: number) => number;
  /**
   * Waits in the thread pool for at most `timeoutMs`. Then calls `done` with the tokens of the descriptors that can be
   * read, at most {@link TOKENS_MAX} of them.
   */
  readonly awaitEpoll: (epoll: number, timeoutMs: number, done: (tokens: readonly number[]) => void) => void;
  /**
   * Limits this thread to some processor cores while `run` runs, with sched_setaffinity(2). Processes that it starts
   * inherit the limit. If the limit cannot be set, returns a negated errno without calling `run`.
   */
  readonly onCores: (cores: readonly number[], run: () => void) => number;
  readonly startShell: StartShell;
}

/** The maximum number of readable descriptors that one wait reports. */
const TOKENS_MAX = 64;

const SPLICE_F_NONBLOCK = 2;
const EPOLL_CLOEXEC = 0o2000000;
const EPOLL_CTL_ADD = 1;
const EPOLL_CTL_DEL = 2;
/** The value of both EPOLLIN and POLLIN. */
const EPOLLIN = 1;
/** The size of the structure epoll_event, which is packed on some processors (see epoll_ctl(2)). */
const EVENT_BYTES = process.arch === "x64" || process.arch === "ia32" ? 12 : 16;
const TOKEN_OFFSET = EVENT_BYTES - 8;

/** The size of a CPU set, with one bit for each of 8192 cores. */
const CORE_SET_BYTES = 1024;

/**
 * Binds the system calls. Returns undefined if they are not available: on other systems, and for processors or C
 * libraries without a suitable koffi binary.
 */
export async function linuxKernel(): Promise<Kernel | undefined> {
  if (platform() !== "linux" || endianness() !== "LE") return undefined;
  try {
    return bind((await import("koffi")).default);
  } catch {
    return undefined;
  }
}

function bind(koffi: typeof import("koffi").default): Kernel {
  const libc = koffi.load(null);
  const splice = libc.func("int64_t splice(int, void *, int, int64_t *, size_t, unsigned int)");
  const poll = libc.func("int poll(void *, unsigned long, int)");
  const mkfifo = libc.func("int mkfifo(const char *, unsigned int)");
  const create = libc.func("int epoll_create1(int)");
  const control = libc.func("int epoll_ctl(int, int, int, void *)");
  const wait = libc.func("int epoll_wait(int, void *, int, int)");
  const getAffinity = libc.func("int sched_getaffinity(int, size_t, void *)");
  const setAffinity = libc.func("int sched_setaffinity(int, size_t, void *)");
  const fileOffset = new BigInt64Array(1);
  /**
   * A pollfd structure: the descriptor, followed by the requested events and, in the upper half, the events that
   * occurred.
   */
  const pollFd = new Int32Array(2);
  const event = Buffer.alloc(EVENT_BYTES);
  const events = Buffer.alloc(EVENT_BYTES * TOKENS_MAX);
  const checked = (result: number): number => (result < 0 ? -koffi.errno() : result);
  return {
    splice(pipe, file, offset, count) {
      fileOffset[0] = BigInt(offset);
      const moved = checked(Number(splice(pipe, null, file, fileOffset, count, SPLICE_F_NONBLOCK)));
      return moved === -constants.errno.EAGAIN ? 0 : moved;
    },
    hasInput(pipe) {
      pollFd[0] = pipe;
      pollFd[1] = EPOLLIN;
      return poll(pollFd, 1, 0) === 1;
    },
    startShell: shellStarter(libc),
    makePipe: (path) => checked(mkfifo(path, 0o600) as number),
    createEpoll: () => checked(create(EPOLL_CLOEXEC) as number),
    addToEpoll(epoll, descriptor, token) {
      event.writeUInt32LE(EPOLLIN, 0);
      event.writeUInt32LE(token, TOKEN_OFFSET);
      return checked(control(epoll, EPOLL_CTL_ADD, descriptor, event) as number);
    },
    removeFromEpoll: (epoll, descriptor) => checked(control(epoll, EPOLL_CTL_DEL, descriptor, null) as number),
    awaitEpoll(epoll, timeoutMs, done) {
      wait.async(epoll, events, TOKENS_MAX, timeoutMs, (_failure: unknown, count: number) => {
        const ready = Array.from({ length: Math.max(0, count ?? 0) }, (_, index) =>
          events.readUInt32LE(index * EVENT_BYTES + TOKEN_OFFSET),
        );
        done(ready);
      });
    },
    onCores(cores, run) {
      const [before, wanted] = [Buffer.alloc(CORE_SET_BYTES), Buffer.alloc(CORE_SET_BYTES)];
      for (const core of cores) wanted[core >> 3] = (wanted[core >> 3] as number) | (1 << (core & 7));
      const known = checked(getAffinity(0, CORE_SET_BYTES, before) as number);
      const limited = known < 0 ? known : checked(setAffinity(0, CORE_SET_BYTES, wanted) as number);
      if (limited < 0) return limited;
      try {
        run();
      } finally {
        setAffinity(0, CORE_SET_BYTES, before);
      }
      return 0;
    },
  };
}
