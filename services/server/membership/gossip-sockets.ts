import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { CallerQuota } from "#core/api";
import { err, failureOf, ok, type Result, type Timers } from "#core/base";
import { joinAddress, splitAddress } from "#server/peers";

/** The maximum size of the state that two servers exchange through the gossip port. */
const EXCHANGE_BYTES_MAX = 256 * 1024;
const EXCHANGES_MAX = 128;
const EXCHANGES_PER_ADDRESS = 16;
const EXCHANGE_MS = 5000;

interface Listener {
  packet(from: string, bytes: Uint8Array): void;
  /** Returns the answer, or undefined if the request should be ignored. */
  request(bytes: Uint8Array): Uint8Array | undefined;
}

/** The gossip port. Over TCP, each side sends one message and then closes its half of the connection. */
export class GossipSockets {
  readonly #timers: Timers;
  readonly #sockets = new Set<Socket>();
  readonly #quota = new CallerQuota(EXCHANGES_PER_ADDRESS, EXCHANGES_MAX);
  #udp: UdpSocket | undefined;
  #tcp: Server | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  async listen(host: string, port: number, listener: Listener): Promise<Result<void>> {
    this.#udp = createSocket(host.includes(":") ? "udp6" : "udp4").on("error", () => undefined);
    this.#udp.on("message", (bytes, from) => listener.packet(joinAddress(from.address, from.port), bytes));
    this.#tcp = createServer({ allowHalfOpen: true }, (socket) => void this.#answer(socket, listener));
    this.#tcp.on("error", () => undefined);
    try {
      const listening = Promise.all([once(this.#udp, "listening"), once(this.#tcp, "listening")]);
      this.#udp.bind(port, host);
      this.#tcp.listen({ host, port });
      await listening;
      return ok(undefined);
    } catch (error) {
      return err("io", `gossip address ${joinAddress(host, port)}: ${failureOf(error).message}`, {
        hint: "check bind_addr, or choose another port with -serf-port or ports.serf",
      });
    }
  }

  send(to: string, bytes: Uint8Array): void {
    const { host, port } = splitAddress(to);
    if (isPort(port)) this.#udp?.send(bytes, port, host, () => undefined);
  }

  async exchange(to: string, bytes: Uint8Array): Promise<Result<Uint8Array>> {
    const { host, port } = splitAddress(to);
    if (!isPort(port)) return err("invalid", "the port must be between 1 and 65535");
    const answer = await this.#readAll(connect({ host, port }).end(bytes));
    return answer.ok ? answer : err("unavailable", `dial tcp ${to}: ${answer.failure.message}`);
  }

  close(): void {
    this.#udp?.close();
    this.#udp = undefined;
    this.#tcp?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #answer(socket: Socket, listener: Listener): Promise<void> {
    const caller = socket.remoteAddress ?? "";
    if (!this.#quota.take(caller)) return void socket.destroy();
    socket.once("close", () => this.#quota.release(caller));
    const request = await this.#readAll(socket);
    if (request.ok) socket.end(listener.request(request.value) ?? "");
  }

  #readAll(socket: Socket): Promise<Result<Uint8Array>> {
    const timer = this.#timers.after(EXCHANGE_MS, () => socket.destroy(new Error("i/o timeout")));
    const pieces: Buffer[] = [];
    let reason = "the connection was closed";
    this.#sockets.add(socket);
    return new Promise((resolve) => {
      socket
        .on("data", (piece: Buffer) => (socket.bytesRead > EXCHANGE_BYTES_MAX ? socket.destroy() : pieces.push(piece)))
        .on("end", () => resolve(ok(Buffer.concat(pieces))))
        .on("error", ({ code, message }: NodeJS.ErrnoException) => {
          reason = code === "ECONNREFUSED" ? "connect: connection refused" : message;
        })
        .on("close", () => {
          timer.cancel();
          this.#sockets.delete(socket);
          resolve(err("unavailable", reason));
        });
    });
  }
}

function isPort(port: number): boolean {
  return port > 0 && port < 2 ** 16;
}
