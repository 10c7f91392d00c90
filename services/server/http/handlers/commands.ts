import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { parseJson } from "#core/wire";
import { allocIdOf, nodeOfAllocation } from "../ask-node.ts";
import { CommandSocket, type CommandSocketOptions } from "../command-socket.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, type Reply, type Upgrade } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { withJob } from "../stubs.ts";
import { type Handlers, required, type SocketHandler } from "./handler.ts";

const exec: SocketHandler = (request, ports) => {
  const command = parseCommand(request.query("command") ?? "");
  return command.ok ? run(allocIdOf(request), command, request, ports) : failed(command.failure);
};

const action: SocketHandler = (request, ports) => {
  const allocId = request.query("allocID") ?? "";
  return run(allocId, commandOfAction(allocId, request, ports), request, ports);
};

/**
 * Runs a command over a WebSocket. Most errors are reported through the socket, because a browser cannot read the
 * response to a refused upgrade.
 */
function run(
  allocId: string,
  command: Result<readonly string[]>,
  request: ApiRequest,
  ports: HttpPorts,
): Reply | Upgrade {
  const tty = queryBool(request.query, "tty");
  if (!tty.ok) return failed(tty.failure);
  const handshake = queryBool(request.query, "ws_handshake");
  if (!handshake.ok) return failed(handshake.failure);
  const start: CommandSocketOptions["start"] = async (terminal, signal) => {
    const nodeId = nodeOfAllocation(allocId, ports);
    if (!nodeId.ok) return nodeId;
    const task = required(request.query("task"), "must provide task name", "task");
    if (!task.ok) return task;
    if (!command.ok) return command;
    return ports.clients.ask(
      nodeId.value,
      { exec: { allocId, task: task.value, command: command.value, terminal } },
      signal,
    );
  };
  const options = { hasTerminal: tty.value, expectsHandshake: handshake.value, start, timers: ports.timers };
  return { kind: "upgrade", serve: (socket) => new CommandSocket(socket, options).serve() };
}

function parseCommand(json: string): Result<readonly string[]> {
  const refuse = (cause: string): Result<never> =>
    err("invalid", `failed to marshal command into json: ${cause}`, {
      field: "command",
      hint: 'a command looks like ["ls","-l"]',
    });
  const parsed = parseJson(json);
  if (!parsed.ok) return refuse(parsed.failure.message);
  const { value } = parsed;
  const type = typeof value === "boolean" ? "bool" : typeof value;
  if (!Array.isArray(value)) return refuse(`json: cannot unmarshal ${type} into Go value of type []string`);
  const isCommand = value.length > 0 && value.every((word) => typeof word === "string");
  return isCommand ? ok(value) : refuse("the list must contain one or more strings");
}

/** Looks an action up in the version of the job that the allocation runs. */
function commandOfAction(
  allocId: string,
  { params, query, namespace }: ApiRequest,
  ports: HttpPorts,
): Result<readonly string[]> {
  const store = ports.state.store();
  const slot = store.allocations.slotOf(allocId);
  const allocation = slot === undefined ? undefined : withJob(store, slot);
  if (!allocation || allocation.jobId !== params["id"] || allocation.namespace !== namespace)
    return err("not_found", `job "${params["id"]}" does not have allocation ${allocId}`);
  const group = allocation.job?.taskGroups?.find(({ name }) => name === allocation.taskGroup);
  const offered = group?.tasks?.find(({ name }) => name === query("task"))?.actions ?? [];
  const found = offered.find(({ name }) => name === query("action"));
  if (found) return ok([found.command, ...(found.args ?? [])]);
  return err("not_found", `task "${query("task")}" has no action "${query("action") ?? ""}"`, {
    hint: `its actions are: ${offered.map(({ name }) => name).join(", ") || "none"}`,
  });
}

export const commandHandlers = { "allocation.exec": exec, "job.action": action } satisfies Partial<Handlers>;
