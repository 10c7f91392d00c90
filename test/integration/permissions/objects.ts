import { generateKeyPairSync, randomUUID } from "node:crypto";
import { until } from "#test/support";
import { type Region, teamJob } from "./region.ts";

const HOUR_NS = 3600e9;
const PUBLIC_KEY = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" });
const SHARED = { AccessMode: "single-node-multi-writer", AttachmentMode: "file-system" };
/**
 * These settings avoid rollouts and late health reports, which would write to the log while the tests check that
 * nothing does.
 */
const NO_ROLLOUT = { Update: { MaxParallel: 0 }, Migrate: { MinHealthyTime: 1e6 } };
const SLOW_ROLLOUT = { Update: { MaxParallel: 1, HealthyDeadline: HOUR_NS, ProgressDeadline: 2 * HOUR_NS } };
export const LASTING = "echo output; exec sleep 3600";

export const idleJob = (id: string, job: object = {}, group: object = {}): object =>
  teamJob(id, { job, group: { Count: 0, ...NO_ROLLOUT, ...group } });
export const mounting = (more: object): object => ({
  Volumes: { data: { Name: "data", Type: "host", Source: "data", ...SHARED, ...more } },
});
export const quota = (Name: string): object => ({ Name, Limits: [{ Region: "global", RegionLimit: { CPU: 1e6 } }] });
export const bindingRule = { AuthMethod: "fixed", BindType: "management" };

export function hostVolume(Name: string, NodeID: string, more: object = {}): object {
  return { Volume: { Name, NodeID, Namespace: "team", PluginID: "mkdir", RequestedCapabilities: [SHARED], ...more } };
}

export function authMethod(Name: string): object {
  const Config = { JWTValidationPubKeys: [PUBLIC_KEY], BoundAudiences: ["drover"], SigningAlgs: ["ES256"] };
  return { Name, Type: "JWT", TokenLocality: "local", MaxTokenTTL: "1h", Config };
}

export function admissionPolicy(Description: string, EnforcementLevel = "advisory", namespace = "elsewhere"): object {
  const Policy = 'rule "never" {\n require = "false"\n message = "No job is admitted."\n}';
  return { Description, Policy, EnforcementLevel, Namespaces: [namespace] };
}

export function clientNodeId(region: Region): Promise<string> {
  return region.firstId(`/v1/nodes?filter=${encodeURIComponent('Datacenter == "real" and Status == "ready"')}`);
}

export async function createVolume(region: Region, name: string, Namespace = "team"): Promise<string> {
  const volume = hostVolume(name, await clientNodeId(region), { Namespace });
  return (await region.put<{ Volume: { ID: string } }>("/v1/volume/host/create", volume)).Volume.ID;
}

/**
 * Runs the job `web`, which has a service, an action, a scaling policy and a claim on a volume. Returns the id of its
 * allocation.
 */
export async function runWeb(region: Region, namespace = "team", Source = "data"): Promise<string> {
  const Services = [{ Name: "shop", Provider: "nomad" }];
  const Scaling = { Min: 0, Max: 2, Policy: { autoscaler: "external", check: [] } };
  const group = { ...NO_ROLLOUT, ...mounting({ Source, Sticky: true }), Services, Scaling };
  const Actions = [{ Name: "note", Command: "/bin/sh", Args: ["-c", "echo>>local/commands"] }];
  const parts = { script: `: >local/commands; ${LASTING}`, group, task: { Actions, Identity: { File: true } } };
  const allocId = await region.running(await region.place("web", parts, namespace));
  await region.firstId(`/v1/service/shop?namespace=${namespace}`);
  return allocId;
}

/** Runs a job and has the node garbage collect its allocation, so that only the logs remain. Returns its id. */
async function runCollected(region: Region): Promise<string> {
  await region.place("collected", { script: "echo output", job: { Type: "batch" } });
  return until("the node has kept the logs", async () => {
    await region.put(`/v1/client/gc?node_id=${await clientNodeId(region)}`);
    return (await region.get<{ ID: string }[]>("/v1/client/logs/kept?namespace=team"))[0]?.ID;
  });
}

async function createNamedObjects(region: Region): Promise<void> {
  for (const name of ["attached", "unused"]) await region.put("/v1/quota", quota(name));
  await region.put("/v1/namespace", { Name: "team", Quota: "attached" });
  await region.put("/v1/admission/policy/fixed", admissionPolicy(""));
  await region.put("/v1/mesh/config?namespace=team", { Kind: "service-defaults", Name: "fixed" });
  await region.put("/v1/mesh/intention?namespace=team&source=web&destination=fixed", { Action: "allow" });
  for (const path of ["app/fixed", "nomad/jobs/placed"])
    await region.put(`/v1/var/${path}?namespace=team`, { Items: { key: "value" } });
  const batch = (id: string, job: object) => teamJob(id, { job: { Type: "batch", ...job } });
  const jobs = [
    { ...teamJob("source", { group: NO_ROLLOUT }), Submission: { Source: 'job "source" {}', Format: "hcl2" } },
    batch("parameterized", { ParameterizedJob: { Payload: "optional" } }),
    batch("periodic", { Periodic: { Enabled: true, SpecType: "cron", Spec: "0 0 29 2 *" } }),
  ];
  await Promise.all(jobs.map((job) => region.put("/v1/jobs", job)));
}

/** Creates the objects that all requests share, and returns their ids by kind. The job `placed` must exist already. */
export async function createLastingObjects(region: Region): Promise<ReadonlyMap<string, string>> {
  await createNamedObjects(region);
  const volume = await createVolume(region, "data");
  const [alloc, collected, restarted] = await Promise.all([
    runWeb(region),
    runCollected(region),
    region.place("restarted", { script: LASTING, group: NO_ROLLOUT }).then((id) => region.running(id)),
  ]);
  region.useSocketOf(alloc);
  await region.firstId("/v1/event/timelines?namespace=team&job=placed");
  const [placed] = await region.get<[{ EvalID: string }]>("/v1/job/placed/allocations?namespace=team");
  return new Map(
    Object.entries({
      alloc,
      collected,
      restarted,
      volume,
      evaluation: placed.EvalID,
      deployment: await region.firstId("/v1/job/placed/deployments?namespace=team"),
      scaling: await region.firstId("/v1/scaling/policies?namespace=team"),
      node: await clientNodeId(region),
      spareNode: (await region.addNode()).id,
      folder: region.folder,
      rpcAddress: `127.0.0.1:${region.ports.server.rpc}`,
    }),
  );
}

/**
 * Creates an object for one request, and returns its id. All objects of a request have the same name. `other` returns
 * the id of the request's object of another kind, which it creates if necessary.
 */
type Maker = (region: Region, name: string, other: (kind: string) => Promise<string>) => Promise<string>;

/** Returns a `Maker` for objects whose id is their name. It first creates the object of the kind `after`. */
function named(path: string, body: (name: string) => object, after = "newName"): Maker {
  return async (region, name, other) => {
    await other(after);
    await region.put(path.replace("NAME", name), body(name));
    return name;
  };
}

/** Returns the id of a service registration. One job provides 30 of them, and another starts when all are used up. */
const newService: Maker = async (region, name) => {
  const path = "/v1/service/spare?namespace=team";
  const ports = Array.from({ length: 30 }, (_, at) => `port${at}`);
  const Services = ports.map((PortLabel) => ({ Name: "spare", Provider: "nomad", PortLabel }));
  const group = { ...NO_ROLLOUT, Services, Networks: [{ DynamicPorts: ports.map((Label) => ({ Label })) }] };
  if ((await region.get<unknown[]>(path)).length === 0) await region.place(name, { script: LASTING, group });
  return region.firstId(path);
};

const newRootKey: Maker = async (region) => {
  const rotate = () => region.put<{ Key: { KeyID: string } }>("/v1/operator/keyring/rotate");
  const { Key } = await rotate();
  await rotate();
  return Key.KeyID;
};

const newGossipKey: Maker = async (region) => {
  const Key = btoa("n".repeat(32));
  await region.put("/v1/agent/keyring/install", { Key });
  return Key;
};

const makers = new Map(
  Object.entries<Maker>({
    newService,
    newRootKey,
    newGossipKey,
    newName: (_region, name) => Promise.resolve(name),
    newJob: named("/v1/jobs", idleJob),
    newVersion: named("/v1/jobs", (name) => idleJob(name, { Priority: 60 }), "newJob"),
    newTag: named("/v1/job/NAME/versions/good/tag?namespace=team", () => ({ Version: 0 }), "newJob"),
    newAlloc: (region, name) => region.place(name, { group: SLOW_ROLLOUT }),
    newDeployment: (region, name, other) =>
      other("newAlloc").then(() => region.firstId(`/v1/job/${name}/deployments?namespace=team`)),
    newNode: async (region) => (await region.addNode()).id,
    newPool: named("/v1/node/pools", (Name) => ({ Name })),
    newNamespace: named("/v1/namespace", (Name) => ({ Name })),
    newQuota: named("/v1/quota", quota),
    newAdmissionPolicy: named("/v1/admission/policy/NAME", admissionPolicy),
    newEntry: named("/v1/mesh/config?namespace=team", (Name) => ({ Kind: "service-defaults", Name })),
    newIntention: named("/v1/mesh/intention?namespace=team&source=web&destination=NAME", () => ({ Action: "allow" })),
    newVariable: named("/v1/var/app/NAME?namespace=team", () => ({ Items: { key: "value" } })),
    newLock: async (region, name) => {
      const path = `/v1/var/app/${name}?namespace=team&lock-acquire`;
      return (await region.put<{ Lock: { ID: string } }>(path, { Lock: { TTL: "1h" } })).Lock.ID;
    },
    newVolume: (region, name) => createVolume(region, name),
    newClaim: async (region, name) => {
      await region.place(name, { script: LASTING, group: { ...NO_ROLLOUT, ...mounting({ Sticky: true }) } });
      return region.firstId(`/v1/volumes/claims?namespace=team&job_id=${name}`);
    },
    aclPolicy: (region) => region.policy(""),
    aclRole: async (region, Name, other) =>
      (await region.put("/v1/acl/role", { Name, Policies: [{ Name: await other("aclPolicy") }] })).ID,
    aclToken: async (region) => (await region.token([""])).AccessorID,
    aclOneTime: async (region) =>
      (await region.put<{ OneTimeToken: { OneTimeSecretID: string } }>("/v1/acl/token/onetime")).OneTimeToken
        .OneTimeSecretID,
    aclMethod: named("/v1/acl/auth-method", authMethod),
    aclRule: async (region) => (await region.put("/v1/acl/binding-rule", bindingRule)).ID,
  }),
);

/**
 * Replaces each placeholder such as `<newJob>` with the id of an object. It creates those that are not in `lasting`.
 */
export async function fillIn(region: Region, lasting: ReadonlyMap<string, string>, text: string): Promise<string> {
  const name = randomUUID();
  const ids = new Map(lasting);
  const idOf = async (kind: string): Promise<string> => {
    const cannotExist = kind.startsWith("acl") && !region.hasAccessControl;
    const id = ids.get(kind) ?? (cannotExist ? name : await makers.get(kind)?.(region, name, idOf));
    if (id === undefined) throw new Error(`the table names <${kind}>, which objects.ts cannot create`);
    ids.set(kind, id);
    return id;
  };
  let filled = text;
  for (const [mark, kind = ""] of text.matchAll(/<(\w+)>/g)) filled = filled.replace(mark, await idOf(kind));
  return filled;
}
