import { queryBool } from "#core/api";
import { ok } from "#core/base";
import { bool, empty, struct, text } from "#core/schema";
import { allocIdOf, askAllocation, relay } from "../ask-node.ts";
import { failed, json, writeHeaders } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

export const RestartBody = struct("AllocationRestartRequest", { taskName: text(1), allTasks: bool(2) });
export const SignalBody = struct("AllocationSignalRequest", { task: text(1), signal: text(2) });
export const PauseBody = struct("AllocationPauseRequest", { task: text(1), scheduleState: text(2) });
/**
 * The reply to an action that a node has carried out. Such actions are not written to the Raft log, so the index is 0.
 */
const DONE = json('{"Index":0}');

const restart: Handler = (request, ports) => {
  const body = request.body === "" ? ok(empty(RestartBody)) : decodeBody(RestartBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { taskName: task, allTasks } = body.value;
  return relay(
    request,
    askAllocation({ restart: { allocId: allocIdOf(request), task, allTasks } }, request, ports),
    DONE,
  );
};

const signal: Handler = (request, ports) => {
  const body = decodeBody(SignalBody, request.body);
  if (!body.ok) return failed({ ...body.failure, message: `Failed to decode body: ${body.failure.message}` });
  const signalRequest = { allocId: allocIdOf(request), task: body.value.task, signal: body.value.signal || "SIGKILL" };
  return relay(request, askAllocation({ signal: signalRequest }, request, ports), DONE);
};

const pause: Handler = (request, ports) => {
  const body = decodeBody(PauseBody, request.body);
  if (!body.ok) return failed(body.failure);
  const wish = { allocId: allocIdOf(request), task: body.value.task, state: body.value.scheduleState };
  return relay(request, askAllocation({ pause: wish }, request, ports), DONE);
};

const readPause: Handler = (request, ports) => {
  const question = { allocId: allocIdOf(request), task: request.query("task") ?? "", state: null };
  return relay(request, askAllocation({ pause: question }, request, ports));
};

const stop: Handler = async (request, ports) => {
  const noShutdownDelay = queryBool(request.query, "no_shutdown_delay");
  if (!noShutdownDelay.ok) return failed(noShutdownDelay.failure);
  const reschedule = queryBool(request.query, "reschedule");
  if (!reschedule.ok) return failed(reschedule.failure);
  const options = { noShutdownDelay: noShutdownDelay.value, reschedule: reschedule.value };
  const stopped = await ports.maintenance.stopAllocation(allocIdOf(request), options);
  if (!stopped.ok) return failed(stopped.failure);
  const { evalId, index } = stopped.value;
  return json(JSON.stringify({ EvalID: evalId, Index: index }), writeHeaders(index));
};

const checks: Handler = (request, ports) =>
  relay(request, askAllocation({ checks: { allocId: allocIdOf(request) } }, request, ports));

const aboutTask =
  (kind: "usage" | "templates" | "renderTemplates" | "proxies"): Handler =>
  (request, ports) =>
    relay(
      request,
      askAllocation({ [kind]: { allocId: allocIdOf(request), task: request.query("task") ?? "" } }, request, ports),
    );

const collect: Handler = (request, ports) =>
  relay(request, askAllocation({ collect: allocIdOf(request) }, request, ports), { kind: "empty", status: 200 });

export const allocationActions = {
  "allocation.restart": restart,
  "allocation.signal": signal,
  "allocation.pause": pause,
  "allocation.pause.read": readPause,
  "allocation.stop": stop,
  "allocation.checks": checks,
  "allocation.checks.short": checks,
  "allocation.proxies": aboutTask("proxies"),
  "allocation.stats": aboutTask("usage"),
  "allocation.templates": aboutTask("templates"),
  "allocation.templates.render": aboutTask("renderTemplates"),
  "allocation.gc": collect,
} satisfies Partial<Handlers>;
