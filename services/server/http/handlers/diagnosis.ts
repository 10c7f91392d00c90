import { diagnosisContentType, type DiagnosisName, diagnosisParameters } from "#core/api";
import { err, type Result } from "#core/base";
import type { DiagnosisRequest, NodeAnswer } from "#core/rpc";
import { relay } from "../ask-node.ts";
import type { HttpPorts } from "../ports.ts";
import { failed } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { streamed } from "./allocation-files.ts";
import type { Handler, Handlers } from "./handler.ts";

function diagnose(endpoint: DiagnosisName): Handler {
  return async (request, ports) => {
    const id = request.params["id"] ?? "";
    const parameters = diagnosisParameters(endpoint, id, request.query);
    const answer = await ask({ endpoint, parameters, isAuthorized: ports.aclEnabled }, request, ports);
    if (!answer.ok) return failed(answer.failure);
    const contentType = diagnosisContentType(endpoint, id, request.query);
    if (contentType === undefined) return { kind: "empty", status: 200 };
    return endpoint === "agent.host"
      ? relay(request, Promise.resolve(answer))
      : streamed(answer.value, { nodeId: request.query("node_id") ?? "" }, contentType, true);
  };
}

/** Asks the agent that the request names, or else this one. */
async function ask(
  diagnosis: DiagnosisRequest,
  { query, cancellation: { signal } }: ApiRequest,
  { diagnosis: agents, clients, state }: HttpPorts,
): Promise<Result<NodeAnswer>> {
  const [nodeId, serverId] = [query("node_id"), query("server_id")];
  if (nodeId && serverId) return err("bad_request", "Cannot target node and server simultaneously");
  if (serverId) return agents.ofServer(serverId)(diagnosis, signal);
  if (!nodeId) return agents.own(diagnosis, signal);
  if (state.store().nodes.get(nodeId)) return clients.ask(nodeId, { diagnosis }, signal);
  const [message, hint] = [`Unknown node ${JSON.stringify(nodeId)}`, "`drover node status -verbose` shows the ids"];
  // Nomad's monitor passes on the error of its RPC with the status 500.
  return diagnosis.endpoint.startsWith("agent.monitor")
    ? err("invalid", `RPC Error:: 404,${message}`, { hint })
    : err("not_found", message, { hint });
}

const debugProfile = diagnose("debug.profile");

export const diagnosisHandlers = {
  "agent.monitor": diagnose("agent.monitor"),
  "agent.monitor.export": diagnose("agent.monitor.export"),
  "agent.host": diagnose("agent.host"),
  "agent.profile": diagnose("agent.profile"),
  "debug.profile": (request, ports) =>
    ports.allowsDebugging ? debugProfile(request, ports) : { kind: "empty", status: 404 },
  "agent.reload": diagnose("agent.reload"),
} satisfies Partial<Handlers>;
