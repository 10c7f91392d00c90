import { err, type FailureCode, ok, type Result } from "#core/base";
import type { MetaRequest, NodeAnswer, OpenRequest } from "#core/rpc";
import { any, map, struct, text as textField } from "#core/schema";
import { relay } from "../ask-node.ts";
import { checkId } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, json, text } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

export const MetaBody = struct("NodeMetaApplyRequest", { nodeId: textField(1), meta: map(2, any) });
export const RenewBody = struct("NodeIdentityRenewRequest", { nodeId: textField(1) });
/** Jobs refer to metadata as `${meta.KEY}`, so every part of a key must be an identifier of HCL. */
const IDENTIFIER = /^[\p{ID_Start}_][\p{ID_Continue}-]*$/u;
const NO_CLIENT = text("this agent runs no client", 501);

interface Choice {
  /** A node that the body names. */
  readonly nodeId?: string;
  /** The failure code for an unknown node, which differs between the endpoints of Nomad's API. */
  readonly unknown?: FailureCode;
}

/** Asks the node that the request names, or else the node of this agent. */
async function ask(
  nodeRequest: Partial<OpenRequest>,
  request: ApiRequest,
  ports: HttpPorts,
  choice: Choice = {},
): Promise<Result<NodeAnswer>> {
  const nodeId = choice.nodeId || request.query("node_id") || request.agentNodeId;
  if (nodeId === undefined)
    return err("bad_request", "No local Node and node_id not provided", {
      hint: "this agent runs no client, so name a node",
    });
  const checked = checkId(nodeId, "node");
  if (!checked.ok) return checked;
  if (!ports.state.store().nodes.get(nodeId)) return err(choice.unknown ?? "invalid", `Unknown node ${nodeId}`);
  return ports.clients.ask(nodeId, nodeRequest, request.cancellation.signal);
}

const stats: Handler = (request, ports) =>
  relay(request, ask({ hostStats: true }, request, ports, { unknown: "not_found" }));

const collect: Handler = (request, ports) =>
  relay(request, ask({ collectAll: true }, request, ports), { kind: "empty", status: 200 });

const readIdentity: Handler = (request, ports) => relay(request, ask({ readIdentity: true }, request, ports));

const renewIdentity: Handler = (request, ports) => {
  const body = decodeBody(RenewBody, request.body || "{}");
  return body.ok ? relay(request, ask({ renewIdentity: true }, request, ports, body.value)) : failed(body.failure);
};

const readMeta: Handler = (request, ports) => relay(request, ask({ meta: { set: {}, unset: [] } }, request, ports));

const applyMeta: Handler = (request, ports) => {
  const body = decodeBody(MetaBody, request.body);
  if (!body.ok) return failed(body.failure);
  const changes = changesOf(Object.entries(body.value.meta ?? {}));
  if (!changes.ok) return failed(changes.failure);
  return relay(request, ask({ meta: changes.value }, request, ports, { nodeId: body.value.nodeId }));
};

function changesOf(entries: readonly [string, unknown][]): Result<MetaRequest> {
  if (entries.length === 0) return err("bad_request", "missing required Meta object");
  const [set, unset] = [new Map<string, string>(), [] as string[]];
  for (const [key, value] of entries) {
    if (!key.split(".").every((part) => IDENTIFIER.test(part)))
      return err(
        "bad_request",
        `${JSON.stringify(key)} is invalid; metadata keys must be valid dotted hcl identifiers`,
      );
    if (typeof value === "string") set.set(key, value);
    else if (value === null) unset.push(key);
    else return err("bad_request", `the value of ${JSON.stringify(key)} must be a string, or null to remove the key`);
  }
  return ok({ set: Object.fromEntries(set), unset });
}

/** Lists the servers of this agent's own client. On a client-only agent, services/client/http handles this instead. */
const servers: Handler = (_, { clients, agent }) =>
  clients.ownNodeId() === undefined ? NO_CLIENT : json(JSON.stringify(agent.peerAddresses()));

const updateServers: Handler = (request, { clients }) => {
  if (clients.ownNodeId() === undefined) return NO_CLIENT;
  if (!request.query("address")) return text("missing server address", 400);
  return text("this agent runs a server, and its client always uses that one", 400);
};

/** Answers the endpoints that only test a permission. The guard has checked it before this handler runs. */
const allowed: Handler = () => ({ kind: "empty", status: 204 });

export const clientHandlers = {
  "agent.access.read": allowed,
  "agent.access.write": allowed,
  "client.stats": stats,
  "client.gc": collect,
  "client.identity.read": readIdentity,
  "client.identity.renew": renewIdentity,
  "client.meta.read": readMeta,
  "client.meta.apply": applyMeta,
  "agent.servers": servers,
  "agent.servers.update": updateServers,
} satisfies Partial<Handlers>;
