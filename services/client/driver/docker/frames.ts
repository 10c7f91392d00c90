/** Reads the formats in which the Docker API sends output: https://docs.docker.com/reference/api/engine/ */

const HEADER_BYTES = 8;
const STDERR = 2;
const DAEMON_ERROR = 3;
const SPACE = 0x20;
const LINE_MAX = 1024 * 1024;

export interface Frame {
  readonly isStderr: boolean;
  readonly bytes: Buffer;
}

/** A piece of a container's output, with the time in whole seconds since 1970 at which the daemon received it. */
export interface LogMessage {
  readonly second: number;
  readonly bytes: Buffer;
}

/** Yields the frames that each chunk completes. */
export async function* framesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Frame[]> {
  let rest = Buffer.alloc(0);
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    const frames: Frame[] = [];
    while (rest.length >= HEADER_BYTES && rest.length >= HEADER_BYTES + rest.readUInt32BE(4)) {
      const bytes = rest.subarray(HEADER_BYTES, HEADER_BYTES + rest.readUInt32BE(4));
      if (rest[0] !== DAEMON_ERROR) frames.push({ isStderr: rest[0] === STDERR, bytes });
      rest = rest.subarray(HEADER_BYTES + bytes.length);
    }
    yield frames;
  }
}

export async function* framedMessages(chunks: AsyncIterable<Buffer>): AsyncGenerator<LogMessage[]> {
  for await (const frames of framesOf(chunks))
    yield frames.map(({ bytes }) => {
      const space = bytes.indexOf(SPACE);
      return { second: secondOf(bytes.toString("latin1", 0, space)), bytes: bytes.subarray(space + 1) };
    });
}

/**
 * Parses the log of a container with a terminal. Such a log has no frames, and each line begins with its time stamp.
 */
export async function* terminalMessages(chunks: AsyncIterable<Buffer>): AsyncGenerator<LogMessage[]> {
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + chunk.toString("latin1")).split("\n");
    rest = lines.pop() ?? "";
    yield lines.map((line) => terminalLine(`${line}\n`));
    if (rest.length <= LINE_MAX) continue;
    yield [terminalLine(rest.slice(0, LINE_MAX))];
    rest = stampOf(rest) + rest.slice(LINE_MAX);
  }
  if (rest !== "") yield [terminalLine(rest)];
}

/**
 * Parses a line and removes its time stamps. The daemon cuts a long line into pieces, and repeats the stamp before
 * each.
 */
function terminalLine(line: string): LogMessage {
  const stamp = stampOf(line);
  const text = line.charAt(stamp.length) + line.slice(stamp.length + 1).replaceAll(stamp, "");
  return { second: secondOf(stamp.trim()), bytes: Buffer.from(text, "latin1") };
}

function stampOf(line: string): string {
  return line.slice(0, line.indexOf(" ") + 1);
}

function secondOf(stamp: string): number {
  return Math.floor(Date.parse(stamp) / 1000);
}
