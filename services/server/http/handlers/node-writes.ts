import type { Result } from "#core/base";
import { NodeChangeResponse, NodeDrainRequest, NodeEligibilityRequest, NodeUpdateResponse } from "#core/model";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { NodeChanged } from "#server/nodes";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

/** The part that all answers to a change of a node have in common. */
function evaluationsOf({
  index,
  evalIds,
}: NodeChanged): Pick<NodeChangeResponse, "index" | "evalIds" | "evalCreateIndex"> {
  return { index, evalIds: evalIds.length === 0 ? null : evalIds, evalCreateIndex: evalIds.length === 0 ? 0 : index };
}

const eligibility: Handler = async (request, ports) => {
  const body = decodeBody(NodeEligibilityRequest, request.body);
  if (!body.ok) return failed(body.failure);
  const changed = await ports.nodes.setEligibility(body.value.nodeId || idOf(request), body.value.eligibility);
  if (!changed.ok) return failed(changed.failure);
  const answer = { ...evaluationsOf(changed.value), nodeModifyIndex: 0 };
  return json(encodeJson(NodeChangeResponse, answer), writeHeaders(changed.value.index));
};

function updated(changed: Result<NodeChanged>, known: Partial<NodeUpdateResponse>): Reply {
  if (!changed.ok) return failed(changed.failure);
  const answer = empty(NodeUpdateResponse, { ...evaluationsOf(changed.value), ...known });
  return json(encodeJson(NodeUpdateResponse, answer), writeHeaders(changed.value.index));
}

const evaluate: Handler = async (request, ports) => {
  const changed = await ports.nodes.evaluate(idOf(request));
  return updated(changed, { ...regionFacts(ports), schedulingEligibility: eligibilityOf(request, ports) });
};

function eligibilityOf(request: ApiRequest, { state }: HttpPorts): string {
  return state.store().nodes.get(idOf(request))?.schedulingEligibility ?? "";
}

function regionFacts({ agent, state }: HttpPorts): Partial<NodeUpdateResponse> {
  const leaderRpcAddr = agent.leaderAddress() ?? "";
  const servers = agent.peerAddresses().map((rpcAdvertiseAddr) => ({
    rpcAdvertiseAddr,
    rpcMajorVersion: 0,
    rpcMinorVersion: 0,
    datacenter: agent.datacenter,
  }));
  return { leaderRpcAddr, servers, numNodes: state.store().nodes.size };
}

const purge: Handler = async (request, ports) => {
  const changed = await ports.nodes.purge(idOf(request));
  return updated(changed, changed.ok ? { nodeModifyIndex: changed.value.index } : {});
};

const drain: Handler = async (request, ports) => {
  const body = decodeBody(NodeDrainRequest, request.body);
  if (!body.ok) return failed(body.failure);
  const changed = await ports.nodes.drain(idOf(request), body.value, `token:${request.caller.accessorId}`);
  if (!changed.ok) return failed(changed.failure);
  const { index } = changed.value;
  // Making a node eligible may unblock evaluations. The response then has an `evalCreateIndex`, but does not list them.
  const reopens = body.value.drainSpec === null && body.value.markEligible;
  const answer = { ...evaluationsOf(changed.value), nodeModifyIndex: index, evalCreateIndex: reopens ? index : 0 };
  return json(encodeJson(NodeChangeResponse, answer), writeHeaders(index));
};

export const nodeWrites = {
  "node.drain": drain,
  "node.eligibility": eligibility,
  "node.evaluate": evaluate,
  "node.purge": purge,
} satisfies Partial<Handlers>;
