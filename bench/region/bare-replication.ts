/**
 * The least work that replicates a plain log to two followers: entries go over raw TCP without checksums, terms or
 * frames, and a follower answers with the number of bytes that it has synced. No consensus protocol can do less.
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { RawLog } from "../raw-log.ts";

const HOST = "127.0.0.1";
const ANSWER_BYTES = 8;
const READ_BYTES = 4 * 1024 * 1024;

export class BareLeader extends RawLog {
  readonly #followers: Socket[] = [];
  readonly #unconfirmed: { readonly end: number; readonly answer: () => void }[] = [];
  #sentBytes = 0;

  async listen(port: number): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => {
      socket.on("data", (answers) => this.#confirm(answers.readDoubleLE(answers.length - ANSWER_BYTES)));
      this.#followers.push(socket);
    });
    await once(server.listen(port, HOST), "listening");
  }

  /** Sends the batch first, so that the followers sync while the leader does. */
  protected override commit(batch: Uint8Array, answer: () => void): void {
    const copy = Buffer.from(batch);
    for (const follower of this.#followers) follower.write(copy);
    this.#sentBytes += batch.length;
    super.commit(batch, () => this.#unconfirmed.push({ end: this.#sentBytes, answer }));
  }

  /** The leader has synced every unconfirmed batch, so one follower completes the majority. */
  #confirm(syncedBytes: number): void {
    while ((this.#unconfirmed[0]?.end ?? Number.POSITIVE_INFINITY) <= syncedBytes) this.#unconfirmed.shift()?.answer();
  }
}

/** Writes whatever the leader sends to `log`, with one sync for each turn of the event loop. */
export function followBareLeader(log: RawLog, port: number): void {
  let writtenBytes = 0;
  let syncedBytes = 0;
  const sync = (): void => {
    log.sync();
    syncedBytes = writtenBytes;
    socket.write(new Uint8Array(Float64Array.of(syncedBytes).buffer));
  };
  const callback = (length: number, buffer: Uint8Array): boolean => {
    if (writtenBytes === syncedBytes) setImmediate(sync);
    log.write(buffer.subarray(0, length));
    writtenBytes += length;
    return true;
  };
  const socket = connect({ host: HOST, port, noDelay: true, onread: { buffer: Buffer.alloc(READ_BYTES), callback } });
}
