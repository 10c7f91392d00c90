import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert, err, failureOf, ok, type Result } from "#core/base";
import { identify, isSame, type ProcessIdentity } from "#client/process";
import { checkPrivateFolder, makePrivateFolder } from "./private-folder.ts";

/** The file in a proxy's run folder that holds its record. */
export const RECORD_FILE = "record.json";

/** The record of a running proxy, for `mesh status` and for the process that runs the proxy next. */
export interface RunRecord {
  readonly proxyId: string;
  readonly service: string;
  readonly serviceId: string;
  readonly kind: string;
  readonly owner: ProcessIdentity;
  readonly envoy: ProcessIdentity | undefined;
  readonly port: number;
  readonly consul: string;
}

/** Returns the identity of this process, by which other processes can tell whether it still runs. */
export function ownProcess(): ProcessIdentity {
  const own = identify(process.pid);
  assert(own !== undefined, "a process that runs can be identified");
  return own;
}

/**
 * The length of the name of a proxy's folder. It is short, because the path of a Unix socket may have at most 107
 * bytes.
 */
const NAME_CHARACTERS = 12;

/**
 * Returns the folder in which the proxies of this machine keep their sockets and files. Only their user may enter it.
 */
export function runRoot(env: Readonly<Record<string, string | undefined>>): string {
  return env["DROVER_MESH_RUN"] ?? join(env["XDG_RUNTIME_DIR"] ?? tmpdir(), `drover-mesh-${process.getuid?.() ?? 0}`);
}

/** Returns the folder of the running proxies. If there is none, the error says what to do. */
export function findRunRoot(env: Readonly<Record<string, string | undefined>>): Result<string> {
  const root = checkPrivateFolder(runRoot(env));
  if (root.ok || root.failure.code !== "not_found") return root;
  return err("not_found", `the run folder of the mesh proxies was not found: ${root.failure.message}`, {
    hint: "run the command as the user who runs the proxies, with the same DROVER_MESH_RUN and XDG_RUNTIME_DIR",
  });
}

/** The folder of one proxy. */
export class RunFolder {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  static open(root: string, proxyId: string): Result<RunFolder> {
    const made = makePrivateFolder(root);
    if (!made.ok) return made;
    const name = createHash("sha256").update(proxyId).digest("hex").slice(0, NAME_CHARACTERS);
    const path = join(made.value, name);
    try {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      return ok(new RunFolder(path));
    } catch (error) {
      return err("io", `run folder ${path}: ${failureOf(error).message}`, {
        hint: "set DROVER_MESH_RUN to a folder that you may write",
      });
    }
  }

  /**
   * Returns the folder of every proxy under the root. Returns none if the root does not exist, or if another user could
   * have tampered with it.
   */
  static all(root: string): RunFolder[] {
    if (!checkPrivateFolder(root).ok) return [];
    return readdirSync(root, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map((entry) => new RunFolder(join(root, entry.name)));
  }

  get adsSocket(): string {
    return join(this.path, "ads.sock");
  }

  get adminSocket(): string {
    return join(this.path, "admin.sock");
  }

  get bootstrapFile(): string {
    return join(this.path, "bootstrap.json");
  }

  get envoyLog(): string {
    return join(this.path, "envoy.log");
  }

  /** Returns the process that runs the proxy, or undefined if it has exited. */
  liveOwner(): ProcessIdentity | undefined {
    const owner = this.read()?.owner;
    return owner && isSame(owner) ? owner : undefined;
  }

  /** Returns the proxy's Envoy if it is still running, even if the process that started it has exited. */
  leftEnvoy(): ProcessIdentity | undefined {
    const envoy = this.read()?.envoy;
    return envoy && isSame(envoy) ? envoy : undefined;
  }

  read(): RunRecord | undefined {
    try {
      return JSON.parse(readFileSync(this.#record, "utf8")) as RunRecord;
    } catch {
      return undefined;
    }
  }

  /** Replaces the file atomically. */
  writeFile(name: string, text: string): Result<void> {
    const path = join(this.path, name);
    try {
      rmSync(`${path}.new`, { force: true });
      writeFileSync(`${path}.new`, text, { mode: 0o600, flag: "wx" });
      renameSync(`${path}.new`, path);
      return ok(undefined);
    } catch (error) {
      rmSync(`${path}.new`, { force: true });
      return err("io", `${path} cannot be written: ${failureOf(error).message}`, {
        hint: "make room on the disk, or set DROVER_MESH_RUN to another folder",
      });
    }
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }

  get #record(): string {
    return join(this.path, RECORD_FILE);
  }
}
