import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { until } from "./agent-process.ts";
import { freeTcpPorts } from "./free-ports.ts";

const run = promisify(execFile);
const HOME = "/usr/lib/postgresql";
const NOBODY = 65_534;
/** PostgreSQL refuses to run as root, so tests that run as root start it as the user `nobody`. */
const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;

/** Returns the path of a program of Debian's PostgreSQL, or undefined if it is missing. In CI, that is an error. */
export function postgresProgram(name: "initdb" | "postgres" | "psql"): string | undefined {
  const paths = (existsSync(HOME) ? readdirSync(HOME) : []).map((version) => join(HOME, version, "bin", name));
  const path = paths.findLast((each) => existsSync(each));
  if (path === undefined && process.env["CI"])
    throw new Error(`${name} is missing: .ci/components installs PostgreSQL`);
  return path;
}

/** A real PostgreSQL server. Connections over TCP need a password. */
export class PostgresProcess {
  readonly port: number;
  /** The connection URL for the superuser. */
  readonly url: string;
  readonly #folder: string;
  readonly #child: ChildProcess;
  #isReady = false;

  private constructor(folder: string, port: number) {
    this.port = port;
    this.url = `postgresql://postgres:superuser@127.0.0.1:${port}/postgres?sslmode=disable`;
    this.#folder = folder;
    const flags = ["-D", folder, "-k", folder, "-h", "127.0.0.1", "-p", String(port), "-F", "-B", "8MB"];
    this.#child = spawn(postgresProgram("postgres") ?? "postgres", flags, {
      ...user,
      cwd: folder,
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#child.stderr?.on(
      "data",
      (chunk: Buffer) => (this.#isReady ||= chunk.includes("ready to accept connections")),
    );
  }

  static async start(): Promise<PostgresProcess> {
    const folder = mkdtempSync(join(tmpdir(), "drover-postgres-"));
    if (user) chownSync(folder, user.uid, user.gid);
    // MD5 passwords take much less processor time than SCRAM does.
    const flags = ["-D", folder, "-U", "postgres", "--no-sync", "--no-locale", "--auth-local=trust", "--auth-host=md5"];
    await run(postgresProgram("initdb") ?? "initdb", flags, { ...user, cwd: folder });
    const [port = 0] = await freeTcpPorts(1);
    const postgres = new PostgresProcess(folder, port);
    await until("PostgreSQL is ready", () => postgres.#isReady);
    await postgres.query("ALTER ROLE postgres PASSWORD 'superuser'");
    return postgres;
  }

  /** Runs a query as the superuser, and returns one line for each row. */
  async query(sql: string): Promise<string[]> {
    const flags = ["-h", this.#folder, "-p", String(this.port), "-U", "postgres", "-XAtc", sql];
    const { stdout } = await run(postgresProgram("psql") ?? "psql", flags);
    return stdout.split("\n").filter((line) => line !== "");
  }

  async stop(): Promise<void> {
    if (this.#child.kill("SIGQUIT")) await once(this.#child, "exit");
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
