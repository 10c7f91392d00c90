import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { isSame } from "#client/process";
import { makePrivateFolder, ownProcess } from "#mesh/local";
import { portHolder } from "./port-holder.ts";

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
  for (let port = PORT_FIRST; port <= PORT_LAST; port++) {
    // The reservation comes first, because `isFree` binds the port briefly, which could keep another Envoy from binding it.
    if (claim(port) && (await isFree(host, port))) return ok(port);
    releasePort(port);
  }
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
  rmSync(join(claimFolder(), claimName(port)), { force: true });
}

/**
 * Reserves a port, and returns false if another live process has reserved it too. Each process creates a file of its
 * own before it looks for those of others, so two processes cannot both overlook each other. After an error, such as a
 * full disk, the port is used without a reservation.
 */
function claim(port: number): boolean {
  const own = claimName(port);
  try {
    writeFileSync(join(claimFolder(), own), "", { mode: 0o600 });
    const others = readdirSync(claimFolder()).filter((name) => name.startsWith(`${port}.`) && name !== own);
    const stale = others.filter(isStale);
    for (const name of stale) rmSync(join(claimFolder(), name), { force: true });
    return stale.length === others.length;
  } catch {
    return true;
  }
}

function claimName(port: number): string {
  const { pid, start } = ownProcess();
  return `${port}.${pid}.${start}`;
}

function isStale(name: string): boolean {
  const [, pid, start = ""] = name.split(".");
  return !isSame({ pid: Number(pid), start });
}

/** The folder of reserved ports. All proxies of a user share it, whatever run folder they use. */
function claimFolder(): string {
  return join(tmpdir(), `drover-mesh-ports-${process.getuid?.() ?? 0}`);
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host, port }, () => server.close(() => resolve(true)));
  });
}
