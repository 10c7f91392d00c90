import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { failureOf, type Logger, ok, type Result, Secret } from "#core/base";
import type { ConsulFacts } from "#core/consul";
import { readOrSetAside, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
const FACTS = "facts.json";

/** A service, or a task if `service` is empty. */
export interface Workload {
  readonly allocId: string;
  readonly task: string;
  readonly service: string;
}

export interface Login {
  readonly id: string;
  readonly workload: Workload;
  /** Undefined if the workload has no identity, or Consul has no ACLs. */
  readonly secret: Secret | undefined;
  readonly accessorId: string;
  readonly rights: string;
  readonly renewAtMs: number | undefined;
}

type StoredLogin = Omit<Login, "secret"> & { readonly secret: string | undefined };

/** Stores the facts and tokens of a cluster, so that the next agent can use the tokens and log them out. */
export class ClusterFiles {
  readonly #folder: string;
  readonly #logger: Logger;

  constructor(folder: string, logger: Logger) {
    this.#folder = folder;
    this.#logger = logger;
  }

  read(): Result<{ readonly facts: ConsulFacts | undefined; readonly logins: Login[] }> {
    const names = existsSync(this.#folder) ? readdirSync(this.#folder).filter((name) => name.endsWith(".json")) : [];
    let facts: ConsulFacts | undefined;
    const logins: StoredLogin[] = [];
    for (const name of names) {
      const read = readOrSetAside(join(this.#folder, name), VERSIONS, this.#logger);
      if (!read.ok) return read;
      if (name === FACTS) facts = read.value as ConsulFacts | undefined;
      else if (read.value) logins.push(read.value as StoredLogin);
    }
    return ok({
      facts,
      logins: logins.map((each) => ({ ...each, secret: each.secret ? new Secret(each.secret) : undefined })),
    });
  }

  writeFacts(facts: ConsulFacts | undefined): void {
    this.#write(FACTS, facts);
  }

  writeLogin(login: Login): void {
    this.#write(`${login.id}.json`, { ...login, secret: login.secret?.reveal("disk") });
  }

  removeLogin({ id }: Login): void {
    this.#write(`${id}.json`, undefined);
  }

  /** A full disk must not keep services out of Consul, so a failure is only logged. */
  #write(name: string, body: object | undefined): void {
    const path = join(this.#folder, name);
    try {
      if (!body) return rmSync(path, { force: true });
      mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
      const written = writeChecked(path, VERSIONS.current, body);
      if (!written.ok) this.#logger.log("warn", written.failure.message);
    } catch (thrown) {
      this.#logger.log("warn", `cannot write ${path}: ${failureOf(thrown).message}`);
    }
  }
}
