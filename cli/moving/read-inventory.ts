import type { EndpointName } from "#core/api";
import { err, orThrow } from "#core/base";
import {
  AclPolicy,
  AclPolicyStub,
  AclRole,
  AclTokenStub,
  CSIPluginListStub,
  CSIVolListStub,
  CSIVolume,
  HostVolume,
  HostVolumeStub,
  Job,
  JobListStub,
  Namespace,
  NodeListStub,
  NodePool,
  Variable,
} from "#core/model";
import { droppedFields, type Inventory, type Item, type ItemKind, itemKey, type ItemValues } from "#core/moving";
import { ref, struct, type Struct, text } from "#core/schema";
import { forEachAtOnce, type Remote, REQUESTS_AT_ONCE, unlessDenied } from "./remote.ts";

const AgentVersion = struct("AgentVersion", { drover: text(1) });
const AgentConfig = struct("AgentConfig", { region: text(1), version: ref(2, () => AgentVersion) });
const AgentSelf = struct("AgentSelf", { config: ref(1, () => AgentConfig) });

/** Finds out how much the token may see. This is the first request, and is not repeated, so a wrong address fails at once. */
export async function readAccess({ api }: Remote): Promise<Inventory["access"]> {
  const token = await api.read("acl.token.self", AclTokenStub);
  if (!token.ok && token.failure.message.includes("ACL support disabled")) return "disabled";
  const { accessorId, type } = orThrow(token);
  if (accessorId === "acls-disabled") return "disabled";
  return type === "management" ? "management" : "partial";
}

/** Lists everything in a region, and reads the objects that `wants` chooses. Volumes are always read, for their users. */
export async function readInventory(
  remote: Remote,
  known: Pick<Inventory, "access" | "isDrover">,
  wants: (key: string) => boolean,
): Promise<Inventory> {
  const reader = new InventoryReader(remote, wants);
  const self = await unlessDenied(remote.read("agent.self", AgentSelf));
  const nodes = await reader.list("nodes", "nodes.list", NodeListStub);
  const plugins = await reader.list("CSI plugins", "plugins.list", CSIPluginListStub, { type: "csi" });
  await reader.listRegion(known.access, nodes);
  await forEachAtOnce(reader.reads, REQUESTS_AT_ONCE, (read) => read());
  return {
    ...reader.found,
    access: known.access,
    isDrover: self ? self.config.version.drover !== "" : known.isDrover,
    region: remote.api.region || (self?.config.region ?? ""),
    nodes,
    csiPlugins: new Set(plugins.map(({ id }) => id)),
  };
}

class InventoryReader {
  readonly found = {
    keys: new Set<string>(),
    items: new Map<string, Item>(),
    unreadable: new Set<string>(),
    deniedLists: [] as string[],
    dropped: new Map<string, string[]>(),
    childCount: 0,
  };
  /** Holds a function for each object whose list does not contain all of it. */
  readonly reads: (() => Promise<void>)[] = [];
  readonly #remote: Remote;
  readonly #wants: (key: string) => boolean;
  readonly #nodeNames = new Map<string, string>();

  constructor(remote: Remote, wants: (key: string) => boolean) {
    this.#remote = remote;
    this.#wants = wants;
  }

  async list<T>(what: string, name: EndpointName, noun: Struct<T>, query: Record<string, string> = {}): Promise<T[]> {
    return (
      (await unlessDenied(this.#remote.list(name, noun, { query }), () => this.found.deniedLists.push(what))) ?? []
    );
  }

  async listRegion(access: Inventory["access"], nodes: readonly NodeListStub[]): Promise<void> {
    for (const { id, name } of nodes) this.#nodeNames.set(id, name);
    for (const pool of await this.list("node pools", "pools.list", NodePool))
      this.#add("pool", [pool.name], async () => pool);
    if (access !== "disabled") await this.#listAccessControl();
    // Each namespace is listed separately, because `*` silently leaves out those that the token may not list.
    await forEachAtOnce(await this.list("namespaces", "namespaces.list", Namespace), REQUESTS_AT_ONCE, async (each) => {
      this.#add("namespace", [each.name], async () => each);
      await this.#listVolumes(each.name);
      await this.#listVariablesAndJobs(each.name);
    });
  }

  async #listAccessControl(): Promise<void> {
    for (const { name } of await this.list("ACL policies", "acl.policies.list", AclPolicyStub))
      this.#add("policy", [name], () => this.#remote.read("acl.policy.read", AclPolicy, { params: { name } }));
    for (const role of await this.list("ACL roles", "acl.roles.list", AclRole))
      this.#add("role", [role.name], async () => role);
  }

  async #listVolumes(namespace: string): Promise<void> {
    const query = { namespace };
    const hosted = await this.list(`host volumes in ${namespace}`, "volumes.list", HostVolumeStub, {
      ...query,
      type: "host",
    });
    for (const volume of hosted)
      this.#add("host-volume", [namespace, this.#nameWithNode(volume)], () =>
        this.#remote.read("volume.read", HostVolume, { params: { id: volume.id }, query }),
      );
    for (const { id } of await this.list(`CSI volumes in ${namespace}`, "volumes.list", CSIVolListStub, {
      ...query,
      type: "csi",
    }))
      this.#add("csi-volume", [namespace, id], () =>
        this.#remote.read("csi.read", CSIVolume, { params: { id }, query }),
      );
  }

  async #listVariablesAndJobs(namespace: string): Promise<void> {
    const query = { namespace };
    for (const { path } of await this.list(`variables in ${namespace}`, "variables.list", Variable, query))
      this.#add("variable", [namespace, path], () =>
        this.#remote.read("variable.read", Variable, { params: { path }, query }),
      );
    for (const { id, parentId } of await this.list(`jobs in ${namespace}`, "jobs.list", JobListStub, query))
      if (parentId === "") this.#add("job", [namespace, id], () => this.#readJob(namespace, id));
      else this.found.childCount++;
  }

  async #readJob(namespace: string, id: string): Promise<Job | undefined> {
    const answer = await this.#remote.find("job.read", { params: { id }, query: { namespace } });
    if (!answer) return undefined;
    const job = orThrow(this.#remote.api.objectOf(answer, Job));
    const dropped = droppedFields(answer.body, job);
    if (dropped.length > 0) this.found.dropped.set(itemKey("job", namespace, id), dropped);
    return job;
  }

  #add<K extends ItemKind>(kind: K, names: readonly string[], read: () => Promise<ItemValues[K] | undefined>): void {
    const { keys, items, unreadable } = this.found;
    const key = itemKey(kind, ...names);
    keys.add(key);
    if (!this.#wants(key) && !kind.endsWith("-volume")) return;
    this.reads.push(async () => {
      const value = await unlessDenied(read(), () => unreadable.add(key));
      if (!value) return;
      const item = { kind, key, value } as Item;
      // The plan shows and selects the key, but the target stores the object under the name that it contains.
      const actual = itemKey(kind, ...this.#namesOf(item));
      if (actual !== key)
        orThrow(
          err("corrupt", `it answered the request for ${key} with ${actual}`, {
            hint: "check this cluster, and any proxy in front of it",
          }),
        );
      items.set(key, item);
    });
  }

  #namesOf({ kind, value }: Item): string[] {
    if (kind === "variable") return [value.namespace, value.path];
    if (kind === "host-volume") return [value.namespace, this.#nameWithNode(value)];
    return kind === "job" || kind === "csi-volume" ? [value.namespace, value.id] : [value.name];
  }

  #nameWithNode({ name, nodeId }: Pick<HostVolume, "name" | "nodeId">): string {
    return `${name}@${this.#nodeNames.get(nodeId) ?? nodeId}`;
  }
}
