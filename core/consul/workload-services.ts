import { type Failure, failure, FailureError } from "#core/base";
import { proxyDefinition, proxyPortOf } from "#core/connect";
import { type Check, isProxyUseless, type OfferedFrom, placeOf, restartOf, serviceKey } from "#core/discovery";
import { trialMeta } from "#core/mesh";
import {
  consulClusterOf,
  consulServicesOf,
  isServiceName,
  onUpdateModes,
  proxiesIn,
  type Service,
  type ServiceCheck,
  type Task,
  type TaskGroup,
} from "#core/model";
import { formatDuration, splitHostAndPort } from "#core/values";
import { gatewayRegistration, sidecarRegistration, withTrial } from "./proxies.ts";
import {
  checksum,
  hostAndPort,
  ID_PREFIX,
  registeredCheck,
  type RegisteredCheck,
  type Registration,
  withoutEmpty,
} from "./registration.ts";

/** The TTL of a script check exceeds its interval and timeout by this much, so that it survives an agent restart. */
const SCRIPT_MARGIN_MS = 31_000;

/** The settings of a check that the client acts on itself. */
export interface WatchedCheck extends Pick<Check, "id" | "name" | "intervalMs" | "timeoutMs" | "restart"> {
  readonly onUpdate: (typeof onUpdateModes)[number];
  readonly restartsOnWarning: boolean;
  readonly script: { readonly task: string; readonly command: readonly string[] } | undefined;
}

export interface WorkloadService {
  readonly cluster: string;
  readonly namespace: string;
  /** Empty for a service of the group. */
  readonly task: string;
  readonly registration: Registration;
  /** For a sidecar, the name of the service whose identity registers it. */
  readonly sidecarOf?: string;
  readonly checks: readonly WatchedCheck[];
}

interface Source extends OfferedFrom {
  readonly service: Service;
  readonly task: Task | undefined;
  readonly text: (written: string) => string;
}

/**
 * Returns the services of an allocation that should be registered in Consul now. Throws if one of them names a port
 * that the allocation does not have.
 */
export function workloadServices(from: OfferedFrom): WorkloadService[] {
  return consulServicesOf(from.group)
    .filter(({ task }) => (task ? from.serving.tasks.includes(task.name) : from.serving.group))
    .flatMap((each) => withProxy({ ...from, ...each, text: (written) => from.resolve(written, each.task?.name) }));
}

/**
 * Returns a service together with its sidecar, or as a gateway. A sidecar or gateway is included only while the task of
 * its proxy and the task behind it are serving.
 */
function withProxy(source: Source): WorkloadService[] {
  const { service, group, serving, text } = source;
  const own = workloadService(source);
  if (!proxiesIn(group).some((each) => each.service === service)) return [own];
  const sidecar = service.connect?.sidecarService;
  if (isProxyUseless(service, group, serving)) return sidecar ? [own] : [];
  const definition = proxyDefinition(service, source);
  const place = placeOf(proxyPortOf(service), "host", undefined, source) ?? { address: source.nodeAddress, port: 0 };
  if (!sidecar || definition.kind !== "connect-proxy")
    return [{ ...own, registration: gatewayRegistration(own.registration, { definition, place }) }];
  const plain = sidecarRegistration(own.registration, { definition, place }, sidecar, text);
  const registration = withTrial(plain, trialMeta(source.allocation, service.name));
  return [own, { ...own, registration, sidecarOf: own.registration.Name, checks: [] }];
}

/**
 * Says why a job may not register a service under this name, or returns undefined if it may. The name must already be
 * interpolated. Case is ignored, as it is in Consul.
 */
export function serviceNameRefusal(name: string, agentNames: readonly string[]): Failure | undefined {
  const refusal = (reason: string): Failure =>
    failure("invalid", `the service name ${JSON.stringify(name)} ${reason}; choose another name`);
  if (!isServiceName(name)) return refusal("must consist of up to 63 letters, digits and inner dashes");
  const isReserved = ["consul", ...agentNames].some((each) => each.toLowerCase() === name.toLowerCase());
  return isReserved ? refusal("is reserved for Consul or for the agents") : undefined;
}

export function consulNamespaceOf(group: TaskGroup, task: Task | undefined): string {
  return task?.consul?.namespace || (group.consul?.namespace ?? "");
}

function workloadService(source: Source): WorkloadService {
  const { service, task, group, text } = source;
  const id = idOf(source);
  const place = placeFor(service, source);
  const all = (service.checks ?? []).map((check) => checkOf(check, id, source));
  const checks = [...new Map(all.map((check) => [check.watched.id, check])).values()];
  const namespace = consulNamespaceOf(group, task);
  const tagged = Object.entries(service.taggedAddresses ?? {}).map(([name, address]) => [
    text(name),
    splitHostAndPort(text(address), place.port),
  ]);
  const registration = {
    ID: id,
    Name: text(service.name),
    Address: text(service.address) || place.address,
    Port: place.port,
    ...labelsOf(source),
    Checks: checks.map(({ registered }) => registered),
    ...withoutEmpty({
      Kind: service.kind,
      Connect: service.connect?.native && { Native: true },
      Namespace: namespace,
      EnableTagOverride: service.enableTagOverride,
      Weights: service.weights && { Passing: service.weights.passing, Warning: service.weights.warning },
      TaggedAddresses: tagged.length > 0 && Object.fromEntries(tagged),
    }),
  };
  const cluster = consulClusterOf(group, task, service);
  return { cluster, namespace, task: task?.name ?? "", registration, checks: checks.map(({ watched }) => watched) };
}

/**
 * Returns the id of a service, with unsafe characters replaced. The id becomes part of URL paths, in which Consul
 * resolves `/../` even if the slashes are encoded.
 */
function idOf(source: Source): string {
  const key = serviceKey(source.service, source.task?.name, source);
  const safe = key.replace(/[^\w.-]/g, "_");
  return `${ID_PREFIX}task-${source.allocation.id}-${safe === key ? key : `${safe}-${checksum(key)}`}`;
}

function labelsOf({ allocation, service, text }: Source): Pick<Registration, "Tags" | "Meta"> {
  const isCanary = allocation.deploymentStatus?.canary === true;
  const tags = isCanary && service.canaryTags?.length ? service.canaryTags : service.tags;
  const meta = Object.entries((isCanary ? service.canaryMeta : null) ?? service.meta ?? {});
  return {
    Tags: (tags ?? []).map(text),
    Meta: Object.fromEntries(meta.map(([name, value]) => [text(name), text(value)])),
  };
}

function placeFor(
  { portLabel, addressMode }: Service | ServiceCheck,
  source: Source,
): { address: string; port: number } {
  const label = source.text(portLabel || source.service.portLabel);
  const place = placeOf(label, addressMode, source.task?.name, source);
  if (place) return place;
  const problem = `service ${JSON.stringify(source.service.name)} has no address for the port ${JSON.stringify(label)}`;
  throw new FailureError(failure("invalid", `${problem}; check the network block and address_mode`));
}

function checkOf(
  check: ServiceCheck,
  serviceId: string,
  source: Source,
): { registered: RegisteredCheck; watched: WatchedCheck } {
  const script = check.type === "script" ? scriptOf(check, source) : undefined;
  const fields = {
    Name: source.text(check.name),
    Notes: check.notes,
    Status: check.initialStatus,
    ...(script
      ? { TTL: formatDuration(check.intervalNs + check.timeoutNs + SCRIPT_MARGIN_MS * 1e6) }
      : probeOf(check, source)),
  };
  const registered = registeredCheck(serviceId, fields, script);
  const watched = {
    id: registered.CheckID,
    name: fields.Name,
    intervalMs: check.intervalNs / 1e6,
    timeoutMs: check.timeoutNs / 1e6,
    restart: restartOf(check, source.service, source.task?.name),
    restartsOnWarning: check.checkRestart?.ignoreWarnings !== true,
    onUpdate: onUpdateModes.find((mode) => mode === check.onUpdate) ?? "require_healthy",
    script,
  };
  return { registered, watched };
}

function scriptOf({ taskName, command, args }: ServiceCheck, { service, resolve }: Source): WatchedCheck["script"] {
  const task = taskName || service.taskName;
  return { task, command: [command, ...(args ?? [])].map((word) => resolve(word, task)) };
}

function probeOf(check: ServiceCheck, source: Source): object {
  const { text, service } = source;
  const { address, port } = placeFor(check, source);
  const target = hostAndPort((check.addressMode === "" && text(service.address)) || address, port);
  const common = {
    Interval: formatDuration(check.intervalNs),
    Timeout: formatDuration(check.timeoutNs),
    SuccessBeforePassing: check.successBeforePassing,
    FailuresBeforeWarning: check.failuresBeforeWarning,
    FailuresBeforeCritical: check.failuresBeforeCritical,
    TLSSkipVerify: check.tlsSkipVerify,
    TLSServerName: text(check.tlsServerName),
  };
  if (check.type === "tcp") return { ...common, TCP: target };
  if (check.type === "grpc")
    return { ...common, GRPC: `${target}/${text(check.grpcService)}`, GRPCUseTLS: check.grpcUseTls };
  const headers = Object.entries(check.header ?? {}).map(([name, values]) => [text(name), values.map(text)]);
  return {
    ...common,
    HTTP: `${text(check.protocol) === "https" ? "https" : "http"}://${target}/${text(check.path).replace(/^\//, "")}`,
    Method: text(check.method),
    Header: headers.length > 0 && Object.fromEntries(headers),
    Body: text(check.body),
  };
}
