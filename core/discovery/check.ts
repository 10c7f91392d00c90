import type { CheckResult, Service, ServiceCheck } from "#core/model";
import { nativeServices, type OfferedFrom, placeOf, serviceKey, type ServiceOwner, sidecarPlace } from "./offered.ts";

/** The request that a health check sends to a service. With `tcp`, the service only has to accept a connection. */
export type Probe =
  | { readonly kind: "tcp"; readonly address: string; readonly port: number }
  | {
      readonly kind: "http";
      readonly address: string;
      readonly port: number;
      readonly isTls: boolean;
      readonly skipsVerification: boolean;
      readonly method: string;
      readonly path: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly body: string;
    };

/** Rules for restarting tasks whose check fails, from the `check_restart` block of a job. */
export interface CheckRestartRules {
  readonly limit: number;
  readonly graceMs: number;
  /** The tasks to restart. An empty list means the main tasks. */
  readonly tasks: readonly string[];
}

/** A check of a service that an allocation offers. */
export interface Check {
  readonly id: string;
  readonly name: string;
  readonly service: string;
  /** The key that identifies the service within its allocation. */
  readonly serviceKey: string;
  /** The task that the service belongs to. Undefined for a service of the group. */
  readonly task: ServiceOwner;
  /** Whether a rollout waits until the check passes. */
  readonly isAwaited: boolean;
  readonly probe: Probe;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly initialStatus: CheckResult["status"];
  readonly restart: CheckRestartRules | undefined;
}

/** Returns the checks of the services that an allocation offers at this moment. */
export function checksOf(from: OfferedFrom): Check[] {
  const { group, serving } = from;
  const ofGroup = serving.group ? nativeServices(group.services) : [];
  const ofTasks = (group.tasks ?? []).filter(({ name }) => serving.tasks.includes(name));
  const checks = [
    ...ofGroup.flatMap((service) => checksOfService(service, undefined, from)),
    ...ofGroup.flatMap((service) => sidecarCheck(service, from) ?? []),
    ...ofTasks.flatMap((task) =>
      nativeServices(task.services).flatMap((each) => checksOfService(each, task.name, from)),
    ),
  ];
  const seen = new Map<string, number>();
  return checks.map((check) => {
    const count = (seen.get(check.id) ?? 0) + 1;
    seen.set(check.id, count);
    return count === 1 ? check : { ...check, id: `${check.id}-${count}` };
  });
}

function checksOfService(service: Service, owner: ServiceOwner, from: OfferedFrom): Check[] {
  const of = (text: string): string => from.resolve(text, owner);
  return (service.checks ?? []).flatMap((check) => {
    const place = placeOf(of(check.portLabel || service.portLabel), check.addressMode, owner, from);
    if (place === undefined) return [];
    // Each check holds a copy of the key, which must count towards the limit of `resolve`.
    const key = serviceKey(service, owner, from);
    const name = of(check.name) || `service: ${JSON.stringify(of(service.name))} check`;
    return {
      id: `${key}-${name}`,
      name,
      service: of(service.name),
      serviceKey: key,
      task: owner,
      isAwaited: check.onUpdate !== "ignore",
      probe: check.type === "http" ? { ...httpProbe(check, of), ...place } : { kind: "tcp", ...place },
      intervalMs: check.intervalNs / 1e6,
      timeoutMs: check.timeoutNs / 1e6,
      initialStatus: initialStatuses.get(check.initialStatus) ?? "pending",
      restart: restartOf(check, service, owner),
    };
  });
}

/**
 * Returns the TCP check for the sidecar of a service. Its initial status is passing, because a service starts only
 * after its sidecar works.
 */
function sidecarCheck(service: Service, from: OfferedFrom): Check | undefined {
  const place = sidecarPlace(service, from);
  if (place === undefined || service.connect?.sidecarService?.disableDefaultTcpCheck) return undefined;
  const key = serviceKey(service, undefined, from);
  return {
    id: `${key}-sidecar`,
    name: "Connect Sidecar Listening",
    service: from.resolve(service.name, undefined),
    serviceKey: key,
    task: undefined,
    isAwaited: service.onUpdate !== "ignore",
    probe: { kind: "tcp", ...place },
    intervalMs: 10_000,
    timeoutMs: 2_000,
    initialStatus: "success",
    restart: undefined,
  };
}

const initialStatuses: ReadonlyMap<string, string> = new Map([
  ["passing", "success"],
  ["critical", "failure"],
]);

function httpProbe(
  check: ServiceCheck,
  of: (text: string) => string,
): Omit<Extract<Probe, { kind: "http" }>, "address" | "port"> {
  const path = of(check.path);
  const headers = Object.entries(check.header ?? {}).map(([name, values]) => [of(name), values.map(of)] as const);
  return {
    kind: "http",
    isTls: check.protocol === "https",
    skipsVerification: check.tlsSkipVerify,
    method: check.method || "GET",
    path: path.startsWith("/") ? path : `/${path}`,
    headers: Object.fromEntries(headers),
    body: of(check.body),
  };
}

export function restartOf(
  { checkRestart, taskName }: ServiceCheck,
  service: Service,
  owner: ServiceOwner,
): Check["restart"] {
  if (checkRestart === null || checkRestart.limit <= 0) return undefined;
  const task = owner ?? (taskName || service.taskName);
  return { limit: checkRestart.limit, graceMs: checkRestart.graceNs / 1e6, tasks: task === "" ? [] : [task] };
}
