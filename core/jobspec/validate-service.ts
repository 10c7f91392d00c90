import {
  isServiceName,
  onUpdateModes,
  PORT_MAX,
  type Service,
  type ServiceCheck,
  SERVICES_PER_GROUP_MAX,
  type Task,
  type TaskGroup,
  type WorkloadIdentity,
} from "#core/model";
import { formatDuration } from "#core/values";
import { failed, firstOf, grouped, listed, type Problems, quoted, repeated, when } from "./problems.ts";
import { connectProblems } from "./validate-connect.ts";
import { taskPortsOf } from "./validate-network.ts";

const SECOND_NS = 1_000_000_000;
/** The maximum number of Consul checks in a group. It protects the Consul agent that a node's allocations share. */
const CONSUL_CHECKS_PER_GROUP_MAX = 200;

/** Replaces runtime references with a letter, so that the rest of a name can be checked. */
function withoutReferences(text: string): string {
  return text.replace(/\$\{[^{}]*\}/g, "x");
}

/** Checks each service of a group, and then all of them together. */
export function groupServiceProblems(group: TaskGroup): Problems {
  const services = group.services ?? [];
  const problems = services.flatMap((service, index) => [
    ...failed(`Service[${index}] ${service.name}`, serviceFaults(service)),
    ...when([
      service.addressMode === "driver",
      `service ${quoted(service.name)} cannot use address_mode="driver", only services defined in a "task" block can use this mode`,
    ]),
  ]);
  const providers = new Set(allServices(group).map((service) => service.provider));
  const known = [...providers].every((provider) => provider === "consul" || provider === "nomad");
  const together = [
    ...when([
      known && providers.size > 1,
      "Multiple service providers used: task group services must use the same provider",
    ]),
    ...duplicates(group),
    ...nativeGroupFaults(group),
    ...consulCountFaults(group),
    ...unreachableCheckFaults(group),
    ...consulCheckPortFaults(group),
    ...portNumberFaults(group),
  ];
  return [...failed("Task group service", [...problems, ...together]), ...scriptCheckProblems(group)];
}

function allServices(group: TaskGroup): Service[] {
  return [...(group.services ?? []), ...(group.tasks ?? []).flatMap((task) => task.services ?? [])];
}

/** Checks the port labels and the number of a group's services with the provider `nomad`. */
function nativeGroupFaults(group: TaskGroup): Problems {
  const count = allServices(group).filter(({ provider }) => provider === "nomad").length;
  const labels = portLabels(group);
  const missing = (group.services ?? []).flatMap(({ name, provider, portLabel, checks }) =>
    provider !== "nomad"
      ? []
      : [portLabel, ...(checks ?? []).map((check) => check.portLabel)]
          .filter((label) => isUnknownPort(label, labels))
          .map((label) => `port label ${quoted(label)} referenced by services ${name} does not exist`),
  );
  return [
    ...new Set(missing),
    ...when([
      count > SERVICES_PER_GROUP_MAX,
      `a group can have at most ${SERVICES_PER_GROUP_MAX} services with provider "nomad", and this one has ${count}`,
    ]),
  ];
}

function consulCountFaults(group: TaskGroup): Problems {
  const services = allServices(group).filter(({ provider }) => provider === "consul");
  const checkCount = services.reduce((sum, { checks }) => sum + (checks?.length ?? 0), 0);
  return when(
    [
      services.length > SERVICES_PER_GROUP_MAX,
      `a group can have at most ${SERVICES_PER_GROUP_MAX} services in Consul, and this one has ${services.length}; split the group`,
    ],
    [
      checkCount > CONSUL_CHECKS_PER_GROUP_MAX,
      `a group can have at most ${CONSUL_CHECKS_PER_GROUP_MAX} checks in Consul, and this one has ${checkCount}; combine checks or split the group`,
    ],
  );
}

/** Without a network, a check could only reach programs outside the group, and would show the job their answers. */
function unreachableCheckFaults(group: TaskGroup): Problems {
  if (group.networks?.[0]?.mode !== "none") return [];
  return allServices(group)
    .filter(({ checks }) => checks?.some(({ type }) => type !== "script"))
    .map(
      ({ name }) =>
        `the checks of service ${quoted(name)} need a network, but the group has the mode "none"; remove them, or use another mode`,
    );
}

function consulCheckPortFaults(group: TaskGroup): Problems {
  const services = (group.services ?? []).filter(({ provider }) => provider === "consul");
  if (services.length === 0) return [];
  return checkPortFaults(services, allPortLabels(group));
}

function portNumberFaults(group: TaskGroup): Problems {
  const labels = allPortLabels(group);
  return allServices(group).flatMap(({ name, portLabel, checks }) =>
    [...new Set([portLabel, ...(checks ?? []).map((check) => check.portLabel)])]
      .filter((label) => /^\d+$/.test(label) && Number(label) > PORT_MAX && !labels.has(label))
      .map((label) => `port ${label} of service ${quoted(name)} cannot be greater than ${PORT_MAX}`),
  );
}

function allPortLabels(group: TaskGroup): ReadonlySet<string> {
  return new Set([...portLabels(group), ...taskPortsOf(group).map(({ label }) => label)]);
}

function checkPortFaults(services: readonly Service[], labels: ReadonlySet<string>): Problems {
  return services.flatMap(({ name, checks }) =>
    (checks ?? [])
      .filter(({ type, portLabel }) => type !== "script" && isUnknownPort(portLabel, labels))
      .map(
        ({ portLabel }) => `port label ${quoted(portLabel)} referenced by a check of service ${name} does not exist`,
      ),
  );
}

/** Whether a port label is undeclared. Numbers pass, and so do `${…}` references, which only the node can resolve. */
function isUnknownPort(label: string, labels: ReadonlySet<string>): boolean {
  return label !== "" && !labels.has(label) && !/^\d+$/.test(label) && !label.includes("${");
}

function portLabels(group: TaskGroup, task?: Task): ReadonlySet<string> {
  const networks = [...(group.networks ?? []), ...(task?.resources?.networks ?? [])];
  return new Set(
    networks.flatMap((network) =>
      [...(network.reservedPorts ?? []), ...(network.dynamicPorts ?? [])].map((port) => port.label),
    ),
  );
}

function duplicates(group: TaskGroup): Problems {
  const keys = [
    ...(group.services ?? []).map((service) => `group->${service.name}:${service.portLabel}`),
    ...(group.tasks ?? []).flatMap((task) =>
      (task.services ?? []).map((service) => `${task.name}->${service.name}:${service.portLabel}`),
    ),
  ];
  const twice = repeated(keys);
  return when([twice.length > 0, `Services are not unique: [${[...new Set(twice)].join(" ")}]`]);
}

/** Checks that script checks name a task to run in, because a service of a group has no task of its own. */
function scriptCheckProblems(group: TaskGroup): Problems {
  const names = new Set((group.tasks ?? []).map((task) => task.name));
  const problems = (group.services ?? []).flatMap((service) =>
    (service.checks ?? []).flatMap((check) => {
      const task = check.taskName || service.taskName;
      const isScript = check.type === "script";
      const where = `Service [${group.name}]->${service.name} or Check ${check.name}`;
      return firstOf(
        [isScript && task === "", `${where} must specify task parameter`],
        [task !== "" && !names.has(task), `Check ${check.name} invalid: refers to non-existent task ${task}`],
      );
    }),
  );
  return failed("Task group service check", problems);
}

const serviceKinds = ["api-gateway", "connect-proxy", "ingress-gateway", "mesh-gateway", "terminating-gateway"];

export function serviceFaults(service: Service): Problems {
  const { name, addressMode, address, onUpdate, provider, kind } = service;
  const usesConsul = provider === "consul";
  const modes = ["", "auto", "host", "driver", "alloc", "alloc_ipv6"];
  return [
    ...when(
      [
        !isServiceName(withoutReferences(name)),
        `Service name must be valid per RFC 1123 and can contain only alphanumeric characters or dashes and must be no longer than 63 characters: ${quoted(name)}`,
      ],
      [
        !modes.includes(addressMode),
        `Service address_mode must be "auto", "host", or "driver"; not ${quoted(addressMode)}`,
      ],
      [
        address !== "" && addressMode !== "auto" && addressMode !== "",
        `Service address_mode must be "auto" if address is set`,
      ],
      [
        !onUpdateModes.some((mode) => mode === onUpdate),
        `Service on_update must be "require_healthy", "ignore_warnings", or "ignore"; not ${quoted(onUpdate)}`,
      ],
      [!usesConsul && provider !== "nomad", `Service provider must be "consul", or "nomad"; not ${quoted(provider)}`],
      [
        kind !== "" && !serviceKinds.includes(kind),
        `Service kind must be empty or one of ${serviceKinds.join(", ")}; not ${quoted(kind)}`,
      ],
    ),
    ...(provider === "nomad" ? nativeFaults(service) : usesConsul ? consulFaults(service) : []),
    ...identityFaultsOf(service.identity),
  ];
}

function identityFaultsOf(identity: WorkloadIdentity | null): Problems {
  return when([
    identity !== null && (identity.audience ?? []).length === 0,
    "Service identity must provide at least one target aud value",
  ]);
}

/** Checks a service that Drover itself registers. Such services have tcp and http checks, and use the native mesh. */
function nativeFaults(service: Service): Problems {
  return [
    ...(service.checks ?? []).flatMap((check) => nativeCheckFaults(check, service)),
    ...connectProblems(service),
    ...when(
      [
        service.connect?.native === true,
        'Connect Native needs Consul; use a sidecar_service, or set provider = "consul"',
      ],
      [service.enableTagOverride, "Service with provider nomad cannot enable tag override"],
    ),
  ];
}

function nativeCheckFaults(check: ServiceCheck, service: Service): Problems {
  const restart = checkRestartFaults(check);
  return firstOf(
    [
      check.type !== "tcp" && check.type !== "http",
      `invalid check type (${quoted(check.type)}), must be one of tcp, http`,
    ],
    [check.expose && !service.connect?.sidecarService, "expose may only be set for Consul service checks"],
    [check.addressMode === "driver", "address_mode = driver may only be set for Consul service checks"],
    [check.onUpdate === "ignore_warnings", "on_update may only be set to ignore_warnings for Consul service checks"],
    [check.successBeforePassing !== 0, "success_before_passing may only be set for Consul service checks"],
    [check.failuresBeforeCritical !== 0, "failures_before_critical may only be set for Consul service checks"],
    [check.failuresBeforeWarning !== 0, "failures_before_warning may only be set for Consul service checks"],
    [!initialStatuses.includes(check.initialStatus), initialStatusFault(check)],
    [check.tlsServerName !== "", "tls_server_name may only be set for Consul service checks"],
    ...commonCheckFaults(check, service).map((text) => [true, text] as const),
    [restart.length > 0, listed(restart)],
  );
}

function consulFaults(service: Service): Problems {
  const checks = (service.checks ?? []).flatMap((check) => {
    const [problem] = consulCheckFaults(check, service);
    return problem === undefined ? [] : [`Check ${check.name} invalid: ${problem}`];
  });
  return [...checks, ...connectProblems(service)];
}

const initialStatuses = ["", "passing", "warning", "critical"];

function initialStatusFault({ initialStatus }: ServiceCheck): string {
  return `invalid initial check state (${initialStatus}), must be one of "passing", "warning", "critical" or empty`;
}

const checkTypes = ["grpc", "tcp", "http", "script"];

/** Returns the first problem of a check. */
function consulCheckFaults(check: ServiceCheck, service: Service): Problems {
  const { type, initialStatus, notes } = check;
  const restart = checkRestartFaults(check);
  return firstOf(
    [!checkTypes.includes(type), `invalid check type (${quoted(type)}), must be one of ${checkTypes.join(", ")}`],
    ...commonCheckFaults(check, service).map((text) => [true, text] as const),
    [type === "script" && check.command === "", "script type must have a valid script path"],
    [!initialStatuses.includes(initialStatus), initialStatusFault(check)],
    [
      type === "tcp" && (service.connect?.sidecarService ?? null) !== null,
      "tcp checks are not valid for Connect enabled services",
    ],
    [type === "script" && check.expose, "expose may only be set on HTTP or gRPC checks"],
    [type === "tcp" && check.expose, "expose may only be set on HTTP or gRPC checks"],
    [notes.length > 255, "notes must not be longer than 255 characters"],
    [
      check.onUpdate === "ignore" && check.checkRestart !== null && check.checkRestart.limit > 0,
      `on_update value "ignore" is not compatible with check_restart`,
    ],
    [
      check.onUpdate === "ignore_warnings" &&
        check.checkRestart !== null &&
        check.checkRestart.limit > 0 &&
        !check.checkRestart.ignoreWarnings,
      `on_update value "ignore_warnings" not supported with check_restart ignore_warnings value "false"`,
    ],
    [restart.length > 0, listed(restart)],
  );
}

function checkRestartFaults({ checkRestart }: ServiceCheck): Problems {
  if (checkRestart === null) return [];
  return when(
    [checkRestart.limit < 0, `limit must be greater than or equal to 0 but found ${checkRestart.limit}`],
    [checkRestart.graceNs < 0, `grace period must be greater than or equal to 0 but found ${checkRestart.graceNs}`],
  );
}

function commonCheckFaults(check: ServiceCheck, service: Service): Problems {
  const { intervalNs, timeoutNs, path } = check;
  const needsPort = check.type !== "script";
  return firstOf(
    [intervalNs === 0, "missing required value interval. Interval cannot be less than 1s"],
    [intervalNs < SECOND_NS, `interval (${formatDuration(intervalNs)}) cannot be lower than 1s`],
    [timeoutNs === 0, "missing required value timeout. Timeout cannot be less than 1s"],
    [timeoutNs < SECOND_NS, `timeout (${formatDuration(timeoutNs)}) is lower than required minimum timeout 1s`],
    [check.type === "http" && path === "", "http type must have http path"],
    [check.type === "http" && /^[a-z][a-z0-9+.-]*:\/\//i.test(path), "http type must have relative http path"],
    [
      needsPort && check.portLabel === "" && service.portLabel === "" && service.connect === null,
      `check requires a port but neither check nor service ${quoted(service.name)} have a port`,
    ],
  );
}

/** Checks the services of a task. They may use the ports of the group's networks and of the task's own. */
export function taskServiceProblems(group: TaskGroup, index: number): Problems {
  const task = group.tasks?.[index];
  if (task === undefined) return [];
  const services = task.services ?? [];
  const problems = services.flatMap((service) => [
    ...failed(`service ${quoted(service.name)}`, serviceFaults({ ...service, connect: null })),
    ...when([
      service.connect !== null,
      `service ${quoted(service.name)} cannot have "connect" block, only services defined in a "group" block can`,
    ]),
  ]);
  return grouped([...problems, ...missingPorts(group, index)]);
}

function missingPorts(group: TaskGroup, index: number): Problems {
  // Most tasks have no services. Return early to avoid collecting the group's port labels, which may be very many.
  if ((group.tasks?.[index]?.services ?? []).length === 0) return [];
  const task = group.tasks?.[index];
  const labels = portLabels(group, task);
  const users = new Map<string, string[]>();
  for (const service of task?.services ?? []) {
    const numeric = /^\d+$/.test(service.portLabel) && ["driver", "alloc", "alloc_ipv6"].includes(service.addressMode);
    const isReference = service.portLabel.includes("${");
    if (service.portLabel === "" || labels.has(service.portLabel) || numeric || isReference) continue;
    users.set(service.portLabel, [...(users.get(service.portLabel) ?? []), service.name]);
  }
  const missing = [...users].map(
    ([label, names]) => `port label ${quoted(label)} referenced by services ${names.join(", ")} does not exist`,
  );
  return [...missing, ...checkPortFaults(task?.services ?? [], labels)];
}
