import { assert, backoffMs, type Failure, failureOf, ok, type Result, type Secret, uuidFrom } from "#core/base";
import { consulIdentityName } from "#core/keyring";
import { sleep } from "#client/waiting";
import type { ClusterSettings, ConsulApi, ConsulNode, ConsulPorts, IssuedToken } from "./contract.ts";
import type { ClusterFiles, Login, Workload } from "./files.ts";

/** The maximum number of concurrent logins, token checks and logouts in one cluster. */
const LOGINS_AT_ONCE_MAX = 8;
/** The maximum number of tokens that one audit checks routinely. Each check is a request to Consul's servers. */
const TOKENS_PER_AUDIT_MAX = 8;
const RETRY_FIRST_MS = 500;
const RETRY_MS_MAX = 8_000;
/** The longest wait until Consul's followers know a new token. */
const REPLICATION_MS = 10_000;
const REPLICATION_STEP_MS = 500;

interface Session {
  readonly workload: Workload;
  login: Login | undefined;
  failure?: Failure | undefined;
  failures: number;
  retryAtMs: number;
  /** Whether the token may have been revoked, and must be checked. */
  isDoubted: boolean;
  /** The number of the last audit that chose this token. */
  audit?: number;
  /** Whether the login was skipped because Consul had no ACLs. */
  isSkipped?: boolean;
  /** Whether the token is about to be deleted. No other workload may use it then. */
  isLoggingOut?: boolean;
}

interface LoginPorts extends ConsulPorts {
  readonly settings: ClusterSettings;
  readonly wake: () => void;
}

/**
 * Keeps a Consul token for each workload that has asked for one, until its allocation has ended. The work happens in the
 * background, because a deregistration must not wait for a server that signs an identity.
 */
export class Logins {
  readonly #ports: LoginPorts;
  readonly #sessions = new Map<string, Session>();
  readonly #listeners = new Set<() => void>();
  /** For each set of permissions, the login whose token the watches of all such workloads use. */
  readonly #sharedByRights = new Map<string, Login>();
  readonly #queued = new Map<Session, () => Promise<Result<unknown>>>();
  readonly #busy = new Map<Session, Promise<void>>();
  readonly #closed = new AbortController();
  #node: ConsulNode | undefined;
  #files: ClusterFiles | undefined;
  #lastAudit = 0;

  constructor(ports: LoginPorts) {
    this.#ports = ports;
  }

  attach(node: ConsulNode, files: ClusterFiles, stored: readonly Login[]): void {
    this.#node = node;
    this.#files = files;
    for (const login of stored) this.#session(login.workload).login = login;
    this.doubtAll();
  }

  get isUsed(): boolean {
    return this.#listeners.size > 0;
  }

  get tokenCount(): number {
    return [...this.#sessions.values()].filter(({ login }) => login?.secret).length;
  }

  get isWaiting(): boolean {
    return [...this.#sessions.values()].some(({ login }) => !login);
  }

  /** Returns the state of a workload's login, and begins the login if this is the first request. */
  request(workload: Workload): Readonly<Pick<Session, "login" | "failure">> {
    return this.#session(workload);
  }

  /**
   * Returns the same token for all logins with the same permissions, so that they share their watches. The newest login
   * is chosen, because a rollout stops its allocation last.
   */
  sharedToken(own: Login): Secret | undefined {
    const canShare = ({ login, isLoggingOut }: Session): boolean => !isLoggingOut && login?.rights === own.rights;
    const shared = this.#sharedByRights.get(own.rights) ?? [...this.#sessions.values()].findLast(canShare)?.login;
    if (shared) this.#sharedByRights.set(own.rights, shared);
    return (shared ?? own).secret;
  }

  /** Calls the listener whenever a token or the availability of Consul may have changed. */
  listen(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Marks the next few tokens for a check, in rotation. Checks are needed because Consul reports no error for a service
   * whose token was revoked. Consul merely stops updating the catalogue.
   */
  doubtSome(): void {
    const sessions = [...this.#sessions.values()].filter(({ login }) => login?.secret);
    sessions.sort((left, right) => (left.audit ?? 0) - (right.audit ?? 0));
    this.#lastAudit++;
    for (const session of sessions.slice(0, TOKENS_PER_AUDIT_MAX)) {
      session.isDoubted = true;
      session.audit = this.#lastAudit;
    }
  }

  doubtAll(): void {
    for (const session of this.#sessions.values()) session.isDoubted = true;
  }

  /** Marks the token of a workload, so that the next call of `tend` checks it. */
  doubt(workload: Workload | undefined): void {
    const session = workload && this.#sessions.get(keyOf(workload));
    if (session) session.isDoubted = true;
  }

  /**
   * Checks a token at once after Consul has denied a watch. The token is shared, so it may belong to a different
   * workload than the watch does.
   */
  doubtShared(token: Secret | undefined): void {
    const session = token && [...this.#sessions.values()].find(({ login }) => login?.secret === token);
    if (!session) return;
    session.isDoubted = true;
    this.#ports.wake();
  }

  /**
   * Starts the logins, token checks and logouts that are due. The allocations in `registered` are not logged out yet,
   * because they still need their tokens to deregister their services.
   */
  tend(api: ConsulApi, hasAcls: boolean, registered: ReadonlySet<string | undefined>): void {
    const { clock } = this.#ports;
    for (const session of this.#sessions.values()) {
      if (this.#busy.has(session) || clock.monotonicMs() < session.retryAtMs) continue;
      const { login, workload, isDoubted } = session;
      if (!this.#node?.isLive(workload.allocId)) {
        if (!registered.has(workload.allocId)) this.#queued.set(session, () => this.#logOut(api, session));
      } else if (!login || (hasAcls && session.isSkipped) || clock.nowMs() >= (login.renewAtMs ?? Infinity))
        this.#queued.set(session, () => this.#logIn(api, session, hasAcls));
      else if (isDoubted && hasAcls) this.#queued.set(session, () => this.#verify(api, session));
    }
    this.#runQueued();
  }

  async settled(): Promise<void> {
    while (this.#busy.size > 0) await Promise.all(this.#busy.values());
  }

  close(): void {
    this.#files = undefined;
    this.#queued.clear();
    this.#closed.abort();
  }

  #session(workload: Workload): Session {
    const known = this.#sessions.get(keyOf(workload));
    if (known) return known;
    const session = { workload, login: undefined, failures: 0, retryAtMs: 0, isDoubted: false };
    this.#sessions.set(keyOf(workload), session);
    this.#ports.wake();
    return session;
  }

  #runQueued(): void {
    for (const [session, work] of this.#queued) {
      if (this.#busy.size >= LOGINS_AT_ONCE_MAX) return;
      this.#queued.delete(session);
      const failed = work().then((done) => (done.ok ? undefined : done.failure), failureOf);
      this.#busy.set(
        session,
        failed.then((failure) => this.#finished(session, failure)),
      );
    }
  }

  #finished(session: Session, failure: Failure | undefined): void {
    const { clock, random } = this.#ports;
    const delayMs = backoffMs({ firstMs: RETRY_FIRST_MS, longestMs: RETRY_MS_MAX }, session.failures, random);
    session.failure = failure;
    // If the failed work was a token check, it must be repeated, so mark the token again.
    if (failure) session.isDoubted = true;
    session.failures = failure ? session.failures + 1 : 0;
    session.retryAtMs = failure ? clock.monotonicMs() + delayMs : 0;
    this.#busy.delete(session);
    this.#runQueued();
  }

  async #logIn(api: ConsulApi, session: Session, hasAcls: boolean): Promise<Result<unknown>> {
    const { clock, random } = this.#ports;
    const issued = hasAcls ? await this.#issue(api, session.workload) : ok(undefined);
    if (!issued.ok) return issued;
    session.isSkipped = !hasAcls;
    const { secret, accessorId = "", rights = "", ttlMs } = issued.value ?? {};
    const renewAtMs = ttlMs === undefined ? undefined : clock.nowMs() + (ttlMs * 2) / 3;
    // A renewed login replaces the file of the old token, which expires by itself.
    const id = session.login?.id ?? uuidFrom(random);
    const login = { id, workload: session.workload, secret, accessorId, rights, renewAtMs };
    if (hasAcls) this.#files?.writeLogin(login);
    if (secret) await this.#awaitReplication(api, secret);
    return ok(this.#replace(session, login));
  }

  async #issue(api: ConsulApi, { allocId, task, service }: Workload): Promise<Result<IssuedToken | undefined>> {
    const { name, authMethods } = this.#ports.settings;
    assert(this.#node, "only a client has workloads");
    const identity = await this.#node.sign(
      { allocId, task, name: consulIdentityName(name, service) },
      this.#closed.signal,
    );
    if (!identity.ok) return identity;
    if (identity.value === "") return ok(undefined);
    const kind = service === "" ? "task" : "service";
    const meta = { requested_by: `nomad_${kind}_${service || task}`, node_id: this.#node.id, alloc_id: allocId };
    return api.login(authMethods[kind], identity.value, meta);
  }

  async #awaitReplication(api: ConsulApi, secret: Secret): Promise<void> {
    for (let waitedMs = 0; waitedMs < REPLICATION_MS; waitedMs += REPLICATION_STEP_MS) {
      const valid = await api.isValid(secret, "stale");
      if (!valid.ok || valid.value) return;
      await sleep(this.#ports.timers, REPLICATION_STEP_MS, this.#closed.signal);
    }
  }

  async #verify(api: ConsulApi, session: Session): Promise<Result<unknown>> {
    const { login } = session;
    session.isDoubted = false;
    if (!login?.secret) return ok(undefined);
    // Try a stale read first. A consistent read occupies Consul's leader and a quorum, which is too costly to do for
    // every token of a region.
    const likely = await api.isValid(login.secret, "stale");
    if (!likely.ok || likely.value) return likely;
    const valid = await api.isValid(login.secret, "consistent");
    if (!valid.ok || valid.value) return valid;
    this.#files?.removeLogin(login);
    return ok(this.#replace(session, undefined));
  }

  async #logOut(api: ConsulApi, session: Session): Promise<Result<unknown>> {
    const { login, workload } = session;
    if (login?.secret) {
      // The watches of other tasks must move to another token first.
      session.isLoggingOut = true;
      this.#stopSharing(login);
      this.notify();
      const done = await api.logout(login.secret);
      if (!done.ok) return done;
    }
    if (login) this.#files?.removeLogin(login);
    return ok(this.#sessions.delete(keyOf(workload)));
  }

  #replace(session: Session, login: Login | undefined): void {
    if (session.login) this.#stopSharing(session.login);
    session.login = login;
    this.#ports.wake();
  }

  #stopSharing(login: Login): void {
    if (this.#sharedByRights.get(login.rights) === login) this.#sharedByRights.delete(login.rights);
  }
}

function keyOf({ allocId, task, service }: Workload): string {
  return `${allocId}/${task}/${service}`;
}
