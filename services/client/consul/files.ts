import { type Logger, ok, type Result, Secret, type Timers } from "#core/base";
import type { ConsulFacts } from "#core/consul";
import { readOrSetAside, StateFolder } from "#client/state";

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
  readonly #folder: StateFolder;
  readonly #logger: Logger;

  constructor(folder: string, ports: { readonly logger: Logger; readonly timers: Timers }) {
    this.#folder = new StateFolder(folder, VERSIONS.current, ports);
    this.#logger = ports.logger;
  }

  read(): Result<{ readonly facts: ConsulFacts | undefined; readonly logins: Login[] }> {
    const names = this.#folder.open().filter((name) => name.endsWith(".json"));
    let facts: ConsulFacts | undefined;
    const logins: StoredLogin[] = [];
    for (const name of names) {
      const read = readOrSetAside(this.#folder.pathOf(name), VERSIONS, this.#logger);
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
    if (facts) this.#folder.write(FACTS, facts);
    else this.#folder.remove(FACTS);
  }

  writeLogin(login: Login): void {
    this.#folder.write(`${login.id}.json`, { ...login, secret: login.secret?.reveal("disk") });
  }

  removeLogin({ id }: Login): void {
    this.#folder.remove(`${id}.json`);
  }

  close(): void {
    this.#folder.close();
  }
}
