import { existsSync } from "node:fs";
import type { Server } from "node:http";
import { Crowd } from "#test/clients";
import { LocalAgent } from "./local-agent.ts";
import { bodyOf, names } from "./samples.ts";
import { serverAt, Wire } from "./wire.ts";

const ROOT_SECRET = "00000000-0000-4000-8000-00000000000a";
const IDS_MAX = 20;

/**
 * The sources of real ids. Each row has a pattern for the paths and parameters that take such an id, the endpoint that
 * lists the objects, and the member that holds the id.
 */
const sources: readonly (readonly [where: RegExp, list: string, member: string])[] = [
  [/^\/v1\/(?:allocation|client\/allocation|client\/fs\/\w+)\/|^alloc/i, "/v1/allocations", "ID"],
  [/^\/v1\/evaluation\//, "/v1/evaluations", "ID"],
  [/^\/v1\/deployment\//, "/v1/deployments", "ID"],
  [/^\/v1\/node\/:|^node_?id|^kept_on|^node$/i, "/v1/nodes", "ID"],
  [/^\/v1\/scaling\//, "/v1/scaling/policies", "ID"],
  [/^\/v1\/operator\/keyring\//, "/v1/operator/keyring/keys", "KeyID"],
  [/^\/v1\/acl\/token\//, "/v1/acl/tokens", "AccessorID"],
  [/^\/v1\/acl\/role\/:/, "/v1/acl/roles", "ID"],
  [/^\/v1\/acl\/binding-rule\//, "/v1/acl/binding-rules", "ID"],
];

/** The writes that bring back what earlier requests may have removed. */
const repairs: readonly (readonly [endpoint: string, path: string, id: string])[] = [
  ["operator.scheduler.write", "/v1/operator/scheduler/configuration", ""],
  ...names.slice(0, -1).map((id) => ["job.update", `/v1/job/${id}`, id] as const),
  ["variable.put", "/v1/var/web", "web"],
  ["quota.update", "/v1/quota/web", "web"],
  ["acl.policy.put", "/v1/acl/policy/web", "web"],
  ["acl.role.create", "/v1/acl/role", "web"],
  ["acl.auth-method.create", "/v1/acl/auth-method", "web"],
  ["acl.binding-rule.create", "/v1/acl/binding-rule", "web"],
  ["system.gc", "/v1/system/gc", ""],
];

/** Returns the index in `sources` for a path or a parameter, or -1 if it takes a name instead of an id. */
export function sourceOf(where: string): number {
  return sources.findIndex(([pattern]) => pattern.test(where));
}

/** A server with two simulated nodes and a few objects of every kind. */
export class World {
  readonly agent: LocalAgent;
  readonly server: Server;
  readonly rootSecret = ROOT_SECRET;
  /** The secret of a token that may only use the default namespace and read nodes. */
  clientSecret = "";
  readonly #crowd: Crowd;
  #ids: (readonly string[])[] = [];
  #rootAccessor = "";

  private constructor(agent: LocalAgent, server: Server, crowd: Crowd) {
    this.agent = agent;
    this.server = server;
    this.#crowd = crowd;
  }

  static async open(hasAcl: boolean): Promise<World> {
    const server = {
      client_introduction: { enforcement: "none" },
      oidc_issuer: "http://127.0.0.1:1",
      job_max_count: 20,
    };
    const settings = {
      acl: { enabled: hasAcl },
      server: { ...server, raft_logstore: { wal: { segment_size_mb: 4 } } },
    };
    // Keep the Raft log in /dev/shm if possible, so that writes do not wait for a disk.
    const agent = await LocalAgent.start(settings, existsSync("/dev/shm") ? "/dev/shm" : undefined);
    const crowd = await Crowd.join({ servers: [`127.0.0.1:${agent.ports.rpc}`], count: 2 });
    const world = new World(agent, await serverAt(agent.address), crowd);
    const root = await world.#call("PUT", "/v1/acl/bootstrap", { BootstrapSecret: ROOT_SECRET });
    world.#rootAccessor = (root as { AccessorID?: string } | undefined)?.AccessorID ?? "";
    await world.refresh();
    return world;
  }

  /** Returns ids from the list that `sourceOf` has chosen, or else names. */
  ids(source: number): readonly string[] {
    const ids = this.#ids[source];
    return ids && ids.length > 0 ? ids : names;
  }

  /** Recreates missing objects, and reads the current ids. Throws if the server no longer answers. */
  async refresh(): Promise<void> {
    if ((await this.#call("GET", "/v1/jobs?per_page=1")) === undefined)
      throw new Error("the server no longer lists jobs");
    for (const [endpoint, path, id] of repairs) await this.#call("PUT", path, bodyOf(endpoint)(id, id));
    const token = await this.#call("PUT", "/v1/acl/token", bodyOf("acl.token.create")("", ""));
    this.clientSecret = (token as { SecretID?: string } | undefined)?.SecretID ?? "";
    const lists = sources.map(async ([, path, member]) => {
      const rows = (await this.#call("GET", `${path}?reverse=true&per_page=${IDS_MAX}`)) as
        | Record<string, string>[]
        | undefined;
      return (rows ?? []).map((row) => row[member] ?? "").filter((id) => id !== this.#rootAccessor);
    });
    this.#ids = await Promise.all(lists);
  }

  close(): Promise<void> {
    this.#crowd.leave();
    return this.agent.stop();
  }

  /** Returns the JSON of a successful answer. */
  async #call(method: string, path: string, sent?: object): Promise<unknown> {
    const [wire, json] = [new Wire(this.server, "world"), sent ? JSON.stringify(sent) : ""];
    const headers = `Host: localhost\r\nX-Nomad-Token: ${ROOT_SECRET}\r\nContent-Length: ${json.length}\r\n`;
    const { status, body } = await wire.exchange(`${method} ${path} HTTP/1.1\r\n${headers}\r\n`, json);
    wire.destroy();
    return status === 200 && body?.length ? JSON.parse(Buffer.concat(body).toString()) : undefined;
  }
}
