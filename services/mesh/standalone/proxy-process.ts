import {
  type Clock,
  type Failure,
  type Logger,
  ok,
  type Random,
  type Result,
  type TimerHandle,
  type Timers,
} from "#core/base";
import { PROXY_WELL } from "#core/mesh";
import {
  type ConsulIdentity,
  deregisterService,
  withoutUnknownFields,
  registerService,
  type Transport,
  updateTtl,
  Watches,
} from "#integrations/consul";
import {
  AdsServer,
  bootstrapOf,
  checkBootstrap,
  checkSound,
  encodeSet,
  Encoder,
  meshResources,
  type Resource,
} from "#integrations/envoy";
import type { ProcessIdentity } from "#client/process";
import {
  ownProcess,
  RECORD_FILE,
  REFUSED_FILE,
  refusedIn,
  type RunFolder,
  type RunRecord,
  WANTED_FILE,
  wantedOf,
} from "#mesh/local";
import { EnvoyRunner } from "./envoy-runner.ts";
import { checkFree, choosePort, releasePort } from "./ports.ts";
import { LivenessProbe } from "./liveness-probe.ts";
import { Readiness } from "./readiness.ts";
import { checkId } from "./registration.ts";
import type { ProxyRole } from "./role.ts";

const CHECK_MS = 1_000;
/**
 * The pause between attempts to report the proxy's health while Consul is unreachable. It is short, because a restarted
 * Consul agent treats a check whose TTL has expired as critical until the next report.
 */
const CHECK_AWAY_MS = 200;
const RETRY_MS = 1_000;
/** The maximum number of other ports to try if another process binds the chosen port before Envoy does. */
const MOVES_MAX = 5;

/** An address at which Envoy's admin interface can be reached in addition to its socket. */
export interface AdminPlace {
  readonly address: string;
  readonly port: number;
}

export interface ProxyParts {
  readonly role: ProxyRole;
  readonly identity: ConsulIdentity;
  readonly consulAddress: string;
  readonly transport: Transport;
  readonly folder: RunFolder;
  readonly envoyBinary: string;
  readonly envoyArguments: readonly string[];
  readonly adminBind: AdminPlace | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Called when the service that the proxy belongs to was deregistered, so that the proxy shuts down too. */
  readonly gone: () => void;
}

/**
 * Runs one proxy: it starts Envoy, serves Envoy's configuration, registers the proxy with Consul, and reports its
 * health.
 */
export class ProxyProcess {
  readonly #parts: ProxyParts;
  #port: number;
  #moves = 0;
  #isMoving = false;
  readonly #ads: AdsServer;
  readonly #encoder = new Encoder();
  readonly #runner: EnvoyRunner;
  readonly #watches: Watches;
  readonly #readiness: Readiness;
  readonly #liveness: LivenessProbe;
  #source: Disposable | undefined;
  #registered = "";
  #refused = "";
  /** The contents of files that could not be written, by name. */
  readonly #unwritten = new Map<string, string>();
  #beat: TimerHandle | undefined;
  #retry: TimerHandle | undefined;
  #isLeaving = false;

  private constructor(parts: ProxyParts, port: number, left: ProcessIdentity | undefined) {
    const { transport, clock, timers, random, logger, role } = parts;
    this.#parts = parts;
    this.#port = port;
    this.#readiness = new Readiness(() => clock.monotonicMs(), left);
    this.#watches = new Watches({ transport, clock, timers, random });
    this.#ads = new AdsServer({
      logger: logger.child("ads"),
      timers,
      onlyNode: role.proxyId,
      changed: () => this.#statusChanged(),
    });
    this.#runner = new EnvoyRunner({
      binary: parts.envoyBinary,
      folder: parts.folder,
      extraArguments: parts.envoyArguments,
      timers,
      nowMs: () => clock.monotonicMs(),
      logger: logger.child("envoy"),
      changed: () => this.#record(),
    });
    this.#liveness = new LivenessProbe({
      ask: () => this.#runner.admin.call("/server_info"),
      pid: () => this.#runner.envoy?.pid,
      logger: logger.child("envoy"),
    });
  }

  static async start(parts: ProxyParts): Promise<Result<ProxyProcess>> {
    const { role, folder, logger } = parts;
    const bootstrap = bootstrapFor(role, parts.identity, folder, parts.adminBind);
    const sound = checkBootstrap(bootstrap);
    if (!sound.ok) return sound;
    const left = folder.leftEnvoy();
    const port = await portFor(parts, left ? folder.read()?.port : undefined);
    if (!port.ok) return port;
    const proxy = new ProxyProcess(parts, port.value, left);
    const listening = await proxy.#ads.listen(folder.adsSocket);
    if (!listening.ok) return listening;
    const written = folder.writeFile("bootstrap.json", JSON.stringify(bootstrap));
    const registered = written.ok ? await proxy.#register() : written;
    if (!registered.ok) {
      proxy.#ads.close();
      return registered;
    }
    proxy.#watch();
    proxy.#runner.start(left);
    proxy.#scheduleCheck(0);
    const { kind, proxyId, service } = role;
    logger.log("info", `${kind === "connect-proxy" ? "sidecar" : kind} started`, {
      proxy: proxyId,
      service,
      port: port.value,
    });
    return ok(proxy);
  }

  get port(): number {
    return this.#port;
  }

  /** Stops the proxy. It is deregistered first, so that no new requests arrive while Envoy finishes the open ones. */
  async leave(): Promise<Result<void>> {
    this.#isLeaving = true;
    this.#beat?.cancel();
    this.#retry?.cancel();
    this.#source?.[Symbol.dispose]();
    this.#watches.close();
    const { transport, role } = this.#parts;
    const gone = await deregisterService(transport, role.proxyId, role.name);
    await this.#runner.end();
    this.#cleanUp();
    return gone;
  }

  /** Kills Envoy and removes the proxy's files. It is called just before this process exits. */
  kill(): void {
    this.#isLeaving = true;
    this.#runner.kill();
    this.#cleanUp();
  }

  #cleanUp(): void {
    this.#ads.close();
    this.#parts.folder.remove();
    releasePort(this.#port);
  }

  #watch(): void {
    const { role, identity, logger } = this.#parts;
    const consul = { watches: this.#watches, datacenter: identity.datacenter, defaultAllow: identity.defaultAllow };
    this.#source = role.begin(consul, this.#port, {
      changed: (snapshot) => this.#take(meshResources(snapshot)),
      gone: () => this.#isLeaving || this.#parts.gone(),
      degraded: (reason) => this.#degraded(reason),
      recovered: () => {
        logger.log("info", "Consul answers again");
        // The Consul agent may have forgotten the registration during the interruption, so it is written again.
        this.#registered = "";
        void this.#keepRegistered();
      },
    });
  }

  #degraded(reason: Failure): void {
    const extra = reason.hint === undefined ? {} : { hint: reason.hint };
    this.#parts.logger.log("warn", `Consul: ${reason.message}; the last configuration stays in force`, extra);
  }

  #take(resources: readonly Resource[]): void {
    if (this.#isLeaving) return;
    void this.#keepRegistered();
    const { role, logger } = this.#parts;
    const sound = checkSound(resources);
    const set = sound.ok ? encodeSet(resources, this.#encoder) : sound;
    if (set.ok) {
      this.#ads.set(role.proxyId, set.value);
      this.#store(WANTED_FILE, JSON.stringify(wantedOf(resources, set.value)));
    } else
      logger.log("error", "the new configuration was not sent, and the last one stays in force", {
        reason: set.failure.message,
      });
  }

  /**
   * Writes the proxy's registration again if it has changed, and retries after a failure. A sidecar's registration
   * copies the metadata, tags, weights and address of its service, so it changes whenever they do.
   */
  async #keepRegistered(): Promise<void> {
    const done = await this.#register();
    if (done.ok || this.#isLeaving) return;
    this.#parts.logger.log("warn", `the proxy is not registered: ${done.failure.message}`);
    // Every configuration change calls this method. Cancel any pending retry, so that the retries do not multiply.
    this.#retry?.cancel();
    this.#retry = this.#parts.timers.after(RETRY_MS, () => void this.#keepRegistered());
  }

  async #register(): Promise<Result<void>> {
    const { role, transport } = this.#parts;
    const { features } = this.#parts.identity;
    const whole = role.registration(this.#port, this.#isReady());
    const { registration } = withoutUnknownFields(whole, features);
    // The state of the checks is reported separately. Only the rest of the registration decides whether it must be
    // written again.
    const { Checks: _checks, ...rest } = registration;
    const key = JSON.stringify(rest);
    if (key === this.#registered || this.#isLeaving) return ok(undefined);
    const done = await registerService(transport, registration);
    if (done.ok) this.#registered = key;
    return done;
  }

  #isReady(): boolean {
    const { kinds } = this.#ads.status(this.#parts.role.proxyId);
    return !this.#liveness.isSilent && this.#readiness.isReady(kinds?.listener.isHeld, this.#runner.envoy);
  }

  #statusChanged(): void {
    if (this.#isLeaving) return;
    this.#writeRefused();
    if (this.#isReady()) this.#scheduleCheck(0);
    else if (this.#hasClash()) void this.#move();
  }

  /**
   * Writes a file with the resources that Envoy refused, for `mesh status` and canaries. While Envoy is disconnected,
   * the last known refusals stay.
   */
  #writeRefused(): void {
    const { kinds } = this.#ads.status(this.#parts.role.proxyId);
    const text = kinds ? JSON.stringify(refusedIn(kinds)) : this.#refused;
    if (text === this.#refused) return;
    this.#refused = text;
    this.#store(REFUSED_FILE, text);
  }

  /**
   * Writes a file that other commands read. The proxy works without the file, so a failure such as a full disk is only
   * logged, and `#check` retries the write.
   */
  #store(name: string, text: string): void {
    const { folder, logger } = this.#parts;
    const written = folder.writeFile(name, text);
    if (written.ok) return void this.#unwritten.delete(name);
    if (this.#unwritten.size === 0)
      logger.log("warn", `the proxy works, but \`mesh status\` shows an old state: ${written.failure.message}`);
    this.#unwritten.set(name, text);
  }

  /** Whether Envoy could not bind its port because another process took it after it was chosen. */
  #hasClash(): boolean {
    const { kinds } = this.#ads.status(this.#parts.role.proxyId);
    const refusals = [...(kinds?.listener.refused.values() ?? [])];
    const place = `:${this.#port}'`;
    return refusals.some(({ reason }) => reason.includes("cannot bind") && reason.includes(place));
  }

  /** Moves the proxy to another port, unless the user named the port. */
  async #move(): Promise<void> {
    const { role, logger } = this.#parts;
    if (!role.hasPort || role.bindPort !== undefined || this.#isMoving || this.#moves >= MOVES_MAX) return;
    this.#isMoving = true;
    this.#moves++;
    const taken = this.#port;
    const next = await choosePort(role.bindAddress, undefined);
    this.#isMoving = false;
    if (!next.ok || this.#isLeaving) return;
    logger.log("warn", `another process took port ${taken}, so the proxy now uses port ${next.value}`);
    releasePort(taken);
    this.#port = next.value;
    this.#source?.[Symbol.dispose]();
    this.#record();
    await this.#keepRegistered();
    if (!this.#isLeaving) this.#watch();
  }

  #scheduleCheck(delayMs: number): void {
    this.#beat?.cancel();
    this.#beat = this.#parts.timers.after(delayMs, () => void this.#check());
  }

  /**
   * Reports the proxy's health to Consul's TTL check, and schedules the next report. It also retries failed file
   * writes.
   */
  async #check(): Promise<void> {
    if (this.#isLeaving) return;
    for (const [name, text] of Array.from(this.#unwritten)) this.#store(name, text);
    void this.#liveness.check();
    const isReady = this.#isReady();
    const problem = this.#liveness.isSilent ? "Envoy does not answer" : "Envoy has not accepted its listener yet";
    const said = await updateTtl(
      this.#parts.transport,
      checkId(this.#parts.role.proxyId),
      isReady ? "passing" : "critical",
      isReady ? PROXY_WELL : problem,
    );
    // If the Consul agent does not know the check, it has also forgotten the proxy's registration.
    if (!said.ok && said.failure.code !== "unavailable") {
      this.#registered = "";
      void this.#keepRegistered();
    }
    if (!this.#isLeaving) this.#scheduleCheck(said.ok ? CHECK_MS : CHECK_AWAY_MS);
  }

  #record(): void {
    const { role, consulAddress } = this.#parts;
    if (this.#isLeaving) return;
    const record: RunRecord = {
      proxyId: role.proxyId,
      service: role.service,
      serviceId: role.serviceId,
      kind: role.kind,
      owner: ownProcess(),
      envoy: this.#runner.envoy,
      port: this.#port,
      consul: consulAddress,
    };
    this.#store(RECORD_FILE, JSON.stringify(record));
  }
}

/** Builds the bootstrap configuration for the Envoy of a role. */
export function bootstrapFor(
  role: ProxyRole,
  { nodeName }: ConsulIdentity,
  folder: RunFolder,
  adminBind: AdminPlace | undefined,
): BootstrapFile {
  return bootstrapOf({
    nodeId: role.proxyId,
    cluster: role.service,
    metadata: { node_name: nodeName },
    adsSocket: folder.adsSocket,
    admin: { socket: folder.adminSocket },
    adminBind,
  });
}

type BootstrapFile = ReturnType<typeof bootstrapOf>;

/** Chooses the proxy's port. An Envoy that is still running keeps the port that it has. */
async function portFor({ role, adminBind, logger }: ProxyParts, kept: number | undefined): Promise<Result<number>> {
  if (kept !== undefined) {
    if (role.bindPort !== undefined && role.bindPort !== kept)
      logger.log(
        "warn",
        `the running Envoy keeps port ${kept}; to use port ${role.bindPort}, stop this proxy normally and start it again`,
      );
    return ok(kept);
  }
  const admin = adminBind ? [{ ...adminBind, field: "-admin-bind" }] : [];
  for (const named of [...role.namedPorts, ...admin]) {
    const free = await checkFree(named);
    if (!free.ok) return free;
  }
  return role.hasPort ? choosePort(role.bindAddress, role.bindPort) : ok(0);
}
