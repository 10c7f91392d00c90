import { X509Certificate } from "node:crypto";
import type { Server, Socket } from "node:net";
import {
  connect,
  createServer,
  type PeerCertificate,
  type Server as TlsServer,
  type TlsOptions,
  TLSSocket,
} from "node:tls";
import { type Clock, type Logger, ok, product, type Result } from "#core/base";
import type { LinkTls } from "#client/link";
import { Handshakes } from "./handshakes.ts";
import type { AgentOptions } from "./options.ts";
import { expiryWarning, hasRole, readTlsFiles, serverRegionsIn, type TlsFiles } from "./tls-files.ts";

const EXPIRY_CHECK_MS = 3_600_000;

/** The certificates of an agent, and the listeners and connections that use them. */
export class AgentTls {
  readonly #options: AgentOptions;
  readonly #clock: Clock;
  readonly #acceptors: TlsServer[] = [];
  #files: TlsFiles;

  static open(options: AgentOptions, clock: Clock): Result<AgentTls | undefined> {
    if (!options.settings.tls?.http && !options.settings.tls?.rpc) return ok(undefined);
    const files = readTlsFiles(options, clock.nowMs());
    return files.ok ? ok(new AgentTls(options, clock, files.value)) : files;
  }

  private constructor(options: AgentOptions, clock: Clock, files: TlsFiles) {
    this.#options = options;
    this.#clock = clock;
    this.#files = files;
  }

  /**
   * Reloads the certificate files, which affects only new connections. If that fails, the previous certificates stay in
   * use.
   */
  reload(): Result<void> {
    const files = readTlsFiles(this.#options, this.#clock.nowMs());
    if (!files.ok) return files;
    this.#files = files.value;
    for (const acceptor of this.#acceptors) acceptor.setSecureContext(files.value.options);
    return ok(undefined);
  }

  /**
   * Logs a warning every hour while a certificate is about to expire or has expired. Open connections outlive their
   * certificates, so without the warning nobody would notice until the next failover.
   */
  watchExpiry(logger: Pick<Logger, "log">): void {
    const warning = expiryWarning(this.#files.firstToExpire, this.#clock.nowMs());
    const hint = "new connections fail after that date; replace the files of the tls block, and send the agent SIGHUP";
    if (warning) logger.log("warn", warning, { hint });
    setTimeout(() => this.watchExpiry(logger), EXPIRY_CHECK_MS).unref();
  }

  expiringCertificate(): { readonly name: string; readonly expirationTimeMs: number } | undefined {
    const { firstToExpire } = this.#files;
    if (!expiryWarning(firstToExpire, this.#clock.nowMs())) return undefined;
    return { name: firstToExpire.subject, expirationTimeMs: Date.parse(firstToExpire.validTo) };
  }

  secureHttp(listener: Server): void {
    this.#secure(listener, { requestCert: this.#options.settings.tls?.verify_https_client ?? false }, () => true);
  }

  secureRpc(listener: Server): void {
    const isAgent = (socket: Socket): boolean => this.isOwnAgent(socket) || this.serverRegionsOf(socket).length > 0;
    this.#secure(listener, { requestCert: true, ALPNProtocols: ["h2"] }, isAgent);
  }

  /** Says whether the caller is a server or a client of this region. */
  isOwnAgent(socket: Socket): boolean {
    const [certificate, { region }] = [certificateOf(socket), this.#options];
    return (
      certificate !== undefined && (hasRole(certificate, "server", region) || hasRole(certificate, "client", region))
    );
  }

  serverRegionsOf(socket: Socket): string[] {
    const certificate = certificateOf(socket);
    return certificate ? serverRegionsIn(certificate) : [];
  }

  /** Returns the TLS options for an outgoing connection. They require the peer to be a server of the region. */
  toServer(region = this.#options.region): ReturnType<LinkTls["toServer"]> {
    const servername = `server.${region}.${product.name}`;
    const checkServerIdentity = (_host: string, { raw }: PeerCertificate): Error | undefined =>
      hasRole(new X509Certificate(raw), "server", region)
        ? undefined
        : new Error(`its certificate lacks the name ${servername}`);
    return { secureContext: this.#files.context, servername, checkServerIdentity, rejectUnauthorized: true };
  }

  /** Begins TLS on a connection to a server. */
  secure(socket: Socket, region?: string): Socket {
    return connect({ ...this.toServer(region), socket, ALPNProtocols: ["h2"] });
  }

  /**
   * Makes a listener complete a TLS handshake before its connection handlers run. An ordinary HTTPS server would demand
   * a handshake on every connection. But the API also serves connections from tunnels and tasks, which do not come
   * through its port and have no handshake of their own.
   */
  #secure(listener: Server, options: TlsOptions, isWelcome: (socket: Socket) => boolean): void {
    const handlers = listener.listeners("connection");
    const serve = (socket: Socket): void => {
      for (const handler of handlers) handler.call(listener, socket);
    };
    const acceptor = createServer({ ...this.#files.options, ...options, rejectUnauthorized: true });
    const handshakes = new Handshakes();
    this.#acceptors.push(acceptor);
    acceptor.on("tlsClientError", (_error, socket) => socket.destroy());
    acceptor.on("secureConnection", (socket) => {
      handshakes.finish(socket);
      if (isWelcome(socket)) serve(socket);
      else socket.destroy();
    });
    listener.removeAllListeners("connection").on("connection", (socket: Socket) => {
      if (Reflect.get(socket, "server") !== listener) return serve(socket);
      handshakes.begin(socket);
      acceptor.emit("connection", socket);
    });
  }
}

function certificateOf(socket: Socket): X509Certificate | undefined {
  const raw = socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate()?.raw : undefined;
  return raw && new X509Certificate(raw);
}
