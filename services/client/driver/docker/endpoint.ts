import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Setup } from "./setup.ts";

/** The address of a daemon, and the paths of the files for TLS. The paths are empty if TLS is not used. */
export interface Endpoint {
  readonly address: string;
  readonly tls: Setup["options"]["tls"];
}

/** Options that both `node:http` and dockerode understand. */
export interface Connection {
  readonly socketPath?: string;
  readonly host: string | undefined;
  readonly port?: number;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly ca?: Buffer;
}

const UNIX = "unix://";

export function endpointOf(setup: Setup): Endpoint {
  const { name, options, context } = setup;
  const configured = options.endpoint || options.socket_path;
  if (configured !== "") return { address: configured, tls: options.tls };
  const address = context.hostEnv[name === "docker" ? "DOCKER_HOST" : "CONTAINER_HOST"] || UNIX + usualSocket(setup);
  const folder = context.hostEnv["DOCKER_CERT_PATH"];
  if (!folder) return { address, tls: options.tls };
  return { address, tls: { cert: join(folder, "cert.pem"), key: join(folder, "key.pem"), ca: join(folder, "ca.pem") } };
}

function usualSocket({ name, context: { hostEnv, ownUid } }: Setup): string {
  const runtime = ownUid === 0 ? "/run" : (hostEnv["XDG_RUNTIME_DIR"] ?? `/run/user/${ownUid}`);
  if (name === "podman") return join(runtime, "podman/podman.sock");
  const system = "/var/run/docker.sock";
  const ofUser = [join(runtime, "docker.sock"), join(hostEnv["HOME"] ?? "/", ".docker/run/docker.sock")];
  return [system, ...ofUser].find((path) => existsSync(path)) ?? system;
}

/** Returns the connection options for an endpoint. Throws if the address is invalid or a file cannot be read. */
export function connectionTo({ address, tls }: Endpoint): Connection {
  if (address.startsWith(UNIX)) return { socketPath: address.slice(UNIX.length), host: undefined };
  if (!address.startsWith("tcp://")) throw new Error("the address must begin with unix:// or tcp://");
  const { hostname: host, port } = new URL(address);
  if (tls.cert + tls.key + tls.ca === "") return { host, port: Number(port || 2375) };
  const files = { cert: readFileSync(tls.cert), key: readFileSync(tls.key), ca: readFileSync(tls.ca) };
  return { host, port: Number(port || 2376), ...files };
}
