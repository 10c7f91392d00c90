/**
 * The fields of each kind of configuration entry. They are the subset of Consul's fields that Drover's proxies support
 * (https://developer.hashicorp.com/consul/docs/reference/config-entry).
 */
import { ownMember } from "#core/base";
import { ANY_SOURCE } from "#core/mesh";
import { headerChangeFields, permissionMatch, routeMatch, urlPath } from "./http-shapes.ts";
import { instanceFilter } from "./instance-filter.ts";
import {
  between,
  checked,
  distinctListOf,
  duration,
  exclusive,
  flag,
  listOf,
  mapOf,
  matching,
  object,
  oneOf,
  refuse,
  refuseRepeated,
  text,
  whole,
} from "./shape.ts";

const LABEL = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";
const LABEL_RULE = "1 to 63 letters, digits and inner hyphens";

const service = matching(new RegExp(`^${LABEL}$`, "i"), `the name of a service: ${LABEL_RULE}`);
const serviceOrAny = matching(new RegExp(`^(?:\\*|${LABEL})$`, "i"), `* or the name of a service: ${LABEL_RULE}`);
const subset = matching(new RegExp(`^${LABEL}$`), `the name of a subset: ${LABEL_RULE}, in lower case`);
const namespace = matching(/^(?:\*|[a-z0-9-]{1,128})$/i, "the name of a namespace");
const region = matching(/^[\w-]{1,128}$/, "the name of a region");
const protocol = oneOf("tcp", "http", "http2", "grpc");
const port = whole(1, 65_535);

/** Accepts and drops a read-only field, such as an index, so that the output of `config read` can be written back. */
const ignored = (): never => undefined as never;
const common = {
  Kind: text,
  Name: service,
  Namespace: namespace,
  Meta: mapOf(text, text),
  CreateIndex: ignored,
  ModifyIndex: ignored,
};

const exposedPath = object(
  { Path: urlPath, ListenerPort: port, LocalPathPort: port, Protocol: oneOf("http", "http2") },
  "Path",
  "ListenerPort",
  "LocalPathPort",
);
const proxyFields = {
  MeshGateway: object({ Mode: oneOf("none", "local", "remote") }),
  Expose: object({ Paths: distinctListOf(exposedPath, (each) => String(each.ListenerPort)) }),
};

const proxyDefaults = object(
  {
    ...common,
    Name: oneOf("global"),
    Config: object({
      protocol,
      local_connect_timeout_ms: whole(1),
      local_request_timeout_ms: whole(),
      max_inbound_connections: whole(),
    }),
    ...proxyFields,
  },
  "Kind",
  "Name",
);

const upstreamFields = {
  ConnectTimeoutMs: whole(),
  Limits: object({ MaxConnections: whole(), MaxPendingRequests: whole(), MaxConcurrentRequests: whole() }),
  PassiveHealthCheck: object({
    Interval: duration,
    MaxFailures: whole(),
    EnforcingConsecutive5xx: whole(0, 100),
    MaxEjectionPercent: whole(0, 100),
    BaseEjectionTime: duration,
  }),
};

const serviceDefaults = object(
  {
    ...common,
    Protocol: protocol,
    ...proxyFields,
    UpstreamConfig: object({
      Defaults: object(upstreamFields),
      Overrides: distinctListOf(object({ Name: service, ...upstreamFields }, "Name"), (each) => each.Name),
    }),
  },
  "Kind",
  "Name",
);

const destinationFields = { Service: service, ServiceSubset: subset, Namespace: namespace };

const retryReason = oneOf(
  "5xx",
  "gateway-error",
  "reset",
  "connect-failure",
  "envoy-ratelimited",
  "retriable-4xx",
  "refused-stream",
  "cancelled",
  "deadline-exceeded",
  "internal",
  "resource-exhausted",
  "unavailable",
);

const route = checked(
  object({
    Match: object({ HTTP: routeMatch }),
    Destination: object({
      ...destinationFields,
      PrefixRewrite: urlPath,
      RequestTimeout: duration,
      IdleTimeout: duration,
      NumRetries: whole(),
      RetryOnConnectFailure: flag,
      RetryOnStatusCodes: listOf(whole(100, 599)),
      RetryOn: listOf(retryReason),
      ...headerChangeFields,
    }),
  }),
  ({ Match: match, Destination: destination }, path) => {
    if (destination?.PrefixRewrite && !match?.HTTP?.PathPrefix && !match?.HTTP?.PathExact)
      refuse(`${path}.Destination.PrefixRewrite`, "needs a match with PathPrefix or PathExact");
  },
);

const router = object({ ...common, Routes: listOf(route) }, "Kind", "Name");

const split = object({ Weight: between(0, 100), ...destinationFields, ...headerChangeFields });

const splitter = checked(object({ ...common, Splits: listOf(split) }, "Kind", "Name", "Splits"), (entry) => {
  const sum = entry.Splits.reduce((total, { Weight: weight = 0 }) => total + Math.round(weight * 100), 0) / 100;
  if (sum !== 100)
    refuse("Splits", `must have weights that add up to 100, not ${sum}`, "weights count in steps of 0.01");
  refuseRepeated(
    entry.Splits.map((each) => [each.ServiceSubset, each.Service ?? entry.Name].filter(Boolean).join(".")),
    "Splits",
  );
});

const hashPolicy = checked(
  object({
    Field: oneOf("header", "cookie", "query_parameter"),
    FieldValue: text,
    CookieConfig: checked(object({ Session: flag, TTL: duration, Path: urlPath }), exclusive(0, "Session", "TTL")),
    SourceIP: flag,
    Terminal: flag,
  }),
  (policy, path) => {
    exclusive(1, "Field", "SourceIP")(policy, path);
    exclusive(1, "FieldValue", "SourceIP")(policy, path);
    if (policy.CookieConfig && policy.Field !== "cookie") refuse(`${path}.CookieConfig`, 'needs Field = "cookie"');
  },
);

const RING_SIZE_MAX = 8 * 1024 * 1024;

const loadBalancer = checked(
  object({
    Policy: oneOf("random", "round_robin", "least_request", "ring_hash", "maglev"),
    RingHashConfig: object({ MinimumRingSize: whole(1, RING_SIZE_MAX), MaximumRingSize: whole(1, RING_SIZE_MAX) }),
    LeastRequestConfig: object({ ChoiceCount: whole(2) }),
    HashPolicies: listOf(hashPolicy),
  }),
  (balancer, path) => {
    const needs = (field: keyof typeof balancer, ...policies: string[]): void => {
      if (balancer[field] && !policies.includes(balancer.Policy ?? ""))
        refuse(`${path}.${field}`, `needs the Policy ${policies.join(" or ")}`);
    };
    needs("RingHashConfig", "ring_hash");
    needs("LeastRequestConfig", "least_request");
    needs("HashPolicies", "ring_hash", "maglev");
  },
);

const filter = checked(text, (expression, path) => {
  const compiled = instanceFilter(expression);
  if (!compiled.ok) refuse(path, `is not a valid filter: ${compiled.failure.message}`, compiled.failure.hint);
});

const redirect = object({ ...destinationFields, Datacenter: region });

const failover = checked(
  object({ ...destinationFields, Datacenters: listOf(region), Targets: listOf(redirect) }),
  (fields, path) => {
    if (Object.keys(fields).length === 0) refuse(path, "must have Service, ServiceSubset, Datacenters or Targets");
    if (fields.Targets && Object.keys(fields).length > 1)
      refuse(`${path}.Targets`, "cannot be combined with other fields");
  },
);

const resolver = checked(
  object(
    {
      ...common,
      DefaultSubset: subset,
      Subsets: mapOf(subset, object({ Filter: filter, OnlyPassing: flag })),
      Redirect: redirect,
      Failover: mapOf(text, failover),
      ConnectTimeout: duration,
      LoadBalancer: loadBalancer,
    },
    "Kind",
    "Name",
  ),
  (entry) => {
    const needsSubset = (name: string, path: string): void => {
      if (!ownMember(entry.Subsets ?? {}, name))
        refuse(path, `names the subset ${JSON.stringify(name)}, which is not in Subsets`);
    };
    exclusive(0, "Redirect", "Failover")(entry, "");
    if ((entry.Redirect?.Service ?? entry.Name) !== entry.Name) exclusive(0, "Redirect", "Subsets")(entry, "");
    if (entry.Redirect?.ServiceSubset && !entry.Redirect.Service)
      refuse("Redirect.ServiceSubset", "needs Redirect.Service");
    if (entry.DefaultSubset) needsSubset(entry.DefaultSubset, "DefaultSubset");
    for (const [name, { Service: other = entry.Name, ServiceSubset: own }] of Object.entries(entry.Failover ?? {})) {
      if (name !== "*") needsSubset(name, `Failover.${name}`);
      if (own && other === entry.Name) needsSubset(own, `Failover.${name}.ServiceSubset`);
    }
  },
);

const action = oneOf("allow", "deny");

export const intentionSource = checked(
  object(
    {
      Name: serviceOrAny,
      Namespace: namespace,
      Action: action,
      Permissions: listOf(object({ Action: action, HTTP: permissionMatch }, "Action", "HTTP")),
      Description: text,
      Precedence: ignored,
      Type: ignored,
    },
    "Name",
  ),
  (source, path) => {
    exclusive(1, "Action", "Permissions")(source, path);
    if (source.Namespace === ANY_SOURCE && source.Name !== ANY_SOURCE)
      refuse(`${path}.Name`, "must be * if Namespace is *");
  },
);

const intentions = checked(
  object({ ...common, Name: serviceOrAny, Sources: listOf(intentionSource) }, "Kind", "Name", "Sources"),
  (entry) => {
    const at = entry.Sources.findIndex((source) => source.Permissions);
    if (entry.Name === ANY_SOURCE && at >= 0)
      refuse(`Sources[${at}].Permissions`, "cannot be used for the destination *");
  },
);

const host = matching(/^(?:\*|(?:\*\.)?[a-z0-9.-]+)(?::\d+)?$/i, "a host name, which may begin with *.");

const listener = checked(
  object(
    {
      Port: port,
      Protocol: protocol,
      Services: distinctListOf(
        object({ Name: serviceOrAny, Namespace: namespace, Hosts: listOf(host) }, "Name"),
        (each) => each.Name,
      ),
    },
    "Port",
    "Services",
  ),
  ({ Protocol: used = "tcp", Services: services }, path) => {
    if (used === "tcp" && services.length > 1)
      refuse(`${path}.Services`, "can have only one service with the protocol tcp");
    for (const [at, { Name: name, Hosts: hosts }] of services.entries()) {
      if (used === "tcp" && name === "*") refuse(`${path}.Services[${at}].Name`, "cannot be * with the protocol tcp");
      if (hosts && (used === "tcp" || name === "*"))
        refuse(`${path}.Services[${at}].Hosts`, "cannot be used with the protocol tcp or the service *");
    }
    refuseRepeated(
      services.flatMap((each) => each.Hosts ?? []),
      `${path}.Services`,
    );
  },
);

const ingress = object({ ...common, Listeners: distinctListOf(listener, (each) => String(each.Port)) }, "Kind", "Name");

const terminated = checked(
  object({ Name: serviceOrAny, Namespace: namespace, CAFile: text, CertFile: text, KeyFile: text, SNI: text }, "Name"),
  ({ CAFile: authority, CertFile: certificate, KeyFile: key }, path) => {
    if ((certificate || key) && !(authority && certificate && key))
      refuse(path, "needs CAFile, CertFile and KeyFile together");
  },
);

const terminating = object({ ...common, Services: distinctListOf(terminated, (each) => each.Name) }, "Kind", "Name");

export const entryShapes = {
  "proxy-defaults": proxyDefaults,
  "service-defaults": serviceDefaults,
  "service-router": router,
  "service-splitter": splitter,
  "service-resolver": resolver,
  "service-intentions": intentions,
  "ingress-gateway": ingress,
  "terminating-gateway": terminating,
};
