import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { isSame, type ProcessIdentity } from "#client/process";
import { portHolder } from "./port-holder.ts";
import { makePrivateFolder } from "./private-folder.ts";
import { ownProcess } from "./run-folder.ts";

const PORT_FIRST = 21_000;
const PORT_LAST = 21_255;

/**
 * Returns the port that the user named, or else the first free one of the range that Consul uses for sidecars. The port
 * is reserved in a file, because Envoy binds it only some time later and another proxy might choose it in the meantime.
 */
export async function choosePort(host: string, named: number | undefined): Promise<Result<number>> {
  if (named !== undefined) {
    const free = await checkFree({ address: host, port: named, field: "-port" });
    return free.ok ? ok(named) : free;
  }
  const claims = makePrivateFolder(claimFolder());
  if (!claims.ok) return claims;
  for (let port = PORT_FIRST; port <= PORT_LAST; port++) if ((await isFree(host, port)) && claim(port)) return ok(port);
  return err("io", `no port from ${PORT_FIRST} to ${PORT_LAST} is free`, {
    field: "-port",
    hint: "choose a port with -port",
  });
}

/** A port that the user named, with the option that set it. */
export interface NamedPort {
  readonly address: string;
  readonly port: number;
  readonly field: string;
}

/** Refuses a port that is in use. The error names the process that uses it, if that can be found out. */
export async function checkFree({ address, port, field }: NamedPort): Promise<Result<void>> {
  if (await isFree(address, port)) return ok(undefined);
  return err("io", `port ${port} of ${address} is taken${by(portHolder(port))}`, {
    field,
    hint: `choose another port with ${field}`,
  });
}

function by(holder: string | undefined): string {
  return holder === undefined ? "" : ` by ${holder}`;
}

export function releasePort(port: number): void {
  rmSync(claimFile(port), { force: true });
}

function claim(port: number): boolean {
  const file = claimFile(port);
  if (create(file)) return true;
  const holder = holderOf(file);
  if (holder && isSame(holder)) return holder.pid === process.pid;
  // The reservation is stale: its process has exited, and `choosePort` has found the port free.
  rmSync(file, { force: true });
  return create(file);
}

/**
 * Creates a reservation file, and returns false if it already exists. After any other error, such as a full disk, it
 * returns true, and the port is used without a reservation.
 */
function create(file: string): boolean {
  try {
    writeFileSync(file, JSON.stringify(ownProcess()), { flag: "wx", mode: 0o600 });
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "EEXIST";
  }
}

function holderOf(file: string): ProcessIdentity | undefined {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as ProcessIdentity;
  } catch {
    return undefined;
  }
}

/** The folder of reserved ports. All proxies of a user share it, whatever run folder they use. */
function claimFolder(): string {
  return join(tmpdir(), `drover-mesh-ports-${process.getuid?.() ?? 0}`);
}

function claimFile(port: number): string {
  return join(claimFolder(), `${port}.json`);
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host, port }, () => server.close(() => resolve(true)));
  });
}
