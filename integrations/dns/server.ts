import { createSocket, type RemoteInfo, type Socket as UdpSocket } from "node:dgram";
import { createServer, isIPv6, type Server, type Socket } from "node:net";
import { err, ok, type Result } from "#core/base";
import type { DnsQuestion } from "#core/discovery";
import { readQuery, type Reply, TCP_BYTES_MAX, writeReply } from "./message.ts";

/** Answers a question, or returns undefined if the services are not known at the moment. It must not reject. */
export type LookUp = (question: DnsQuestion) => Promise<Reply>;

/** The maximum number of concurrent lookups. Further questions are dropped, and their clients retry. */
const QUESTIONS_MAX = 1_000;
const CONNECTIONS_MAX = 256;
const IDLE_MS = 10_000;
const LENGTH_BYTES = 2;

/** Listens for questions over UDP and TCP. */
export class DnsServer {
  readonly #domain: string;
  readonly #lookUp: LookUp;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();
  #udp: UdpSocket | undefined;
  #activeLookups = 0;

  constructor(domain: string, lookUp: LookUp) {
    this.#domain = domain;
    this.#lookUp = lookUp;
    this.#tcp = createServer((socket) => this.#accept(socket));
    this.#tcp.maxConnections = CONNECTIONS_MAX;
  }

  async listen(host: string, port: number): Promise<Result<void>> {
    const udp = createSocket(isIPv6(host) ? "udp6" : "udp4");
    try {
      await new Promise<void>((resolve, reject) => {
        udp.once("error", reject);
        udp.bind(port, host, resolve);
      });
      await new Promise<void>((resolve, reject) => {
        this.#tcp.once("error", reject);
        this.#tcp.listen(port, host, resolve);
      });
    } catch (cause) {
      udp.close();
      const { code, message } = cause as NodeJS.ErrnoException;
      const hint =
        code === "EACCES"
          ? "only root may use ports below 1024; choose another one and forward the domain to it"
          : "choose another port with ports.dns";
      return err("io", `DNS address ${host}:${port}: ${message}`, { cause: cause as Error, field: "ports.dns", hint });
    }
    udp.removeAllListeners("error");
    // Ignore socket errors, so that an unreachable caller cannot crash the agent.
    for (const socket of [udp, this.#tcp]) socket.on("error", () => {});
    // A query must never crash the agent, so one that causes an error is dropped.
    udp.on("message", (bytes, from) => void this.#answerOverUdp(udp, bytes, from).catch(() => {}));
    this.#udp = udp;
    return ok(undefined);
  }

  async close(): Promise<void> {
    const udp = this.#udp;
    // Clearing `#udp` keeps the lookups that are still running from answering on the closed socket.
    this.#udp = undefined;
    udp?.close();
    for (const socket of this.#connections) socket.destroy();
    if (this.#tcp.listening) await new Promise((resolve) => this.#tcp.close(resolve));
  }

  async #answerOverUdp(socket: UdpSocket, bytes: Uint8Array, { address, port }: RemoteInfo): Promise<void> {
    const answer = await this.#answer(bytes, undefined);
    if (answer && this.#udp === socket) socket.send(answer, port, address);
  }

  /**
   * Returns the reply to a message, or undefined if it gets none. Without `bytesMax`, the query's UDP limit applies.
   */
  async #answer(bytes: Uint8Array, bytesMax: number | undefined): Promise<Buffer | undefined> {
    if (this.#activeLookups >= QUESTIONS_MAX) return undefined;
    const query = readQuery(bytes);
    if (!query) return undefined;
    if (query.question) this.#activeLookups++;
    const reply = query.question && (await this.#lookUp(query.question).finally(() => this.#activeLookups--));
    return writeReply(query, reply, this.#domain, bytesMax ?? query.udpBytesMax);
  }

  #accept(socket: Socket): void {
    this.#connections.add(socket);
    socket.setTimeout(IDLE_MS, () => socket.destroy());
    socket.once("close", () => this.#connections.delete(socket));
    socket.on("error", () => socket.destroy());
    void this.#serve(socket).catch(() => socket.destroy());
  }

  /** Answers the questions of a connection one after the other. Each message begins with its length. */
  async #serve(socket: Socket): Promise<void> {
    let waiting = Buffer.alloc(0);
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      waiting = Buffer.concat([waiting, chunk]);
      while (waiting.length >= LENGTH_BYTES && waiting.length >= LENGTH_BYTES + waiting.readUInt16BE(0)) {
        const end = LENGTH_BYTES + waiting.readUInt16BE(0);
        const answer = await this.#answer(waiting.subarray(LENGTH_BYTES, end), TCP_BYTES_MAX);
        waiting = waiting.subarray(end);
        if (!answer) return void socket.destroy();
        const length = Buffer.alloc(LENGTH_BYTES);
        length.writeUInt16BE(answer.length);
        if (!socket.write(Buffer.concat([length, answer])))
          await new Promise((resolve) => socket.once("drain", resolve).once("close", resolve));
      }
    }
  }
}
