import { err, noLeader, ok, ownMember, type Timers } from "#core/base";
import type { AgentSettings } from "#core/config";
import { UsageCounters } from "#core/rpc";
import { decodeJson, parseJson } from "#core/wire";
import { Autoscaler, type AutoscalerPorts, type ScalingStatuses, storedStatuses } from "#server/autoscaler";
import { type ClientsPort, textOf } from "#server/http";
import { autoscalerSettings } from "./autoscaler-settings.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import type { ServerPart } from "./server-part.ts";

const REQUEST_TIMEOUT_MS = 10_000;
/** The leader parses an answer without a pause, so a node must not send much more than it was asked for. */
const ANSWER_BYTES_PER_ALLOCATION = 512;

/** Runs the scaling policies whenever this server leads, until the result is disposed of. */
export function openAutoscaler(
  options: AgentOptions,
  { consensus, jobs }: ServerPart,
  clients: ClientsPort,
  { clock, timers, random, logger, telemetry }: Machine,
): ScalingStatuses & Disposable {
  const settings = autoscalerSettings(options.settings);
  const common = { settings, clock, timers, random, logger: logger.child("autoscaler"), metrics: telemetry.metrics };
  const sources = { askNode: nodeAsker(clients), askPrometheus: prometheusAsker(options.settings, timers) };
  let autoscaler: Autoscaler | undefined;
  const lead = (isLeading: boolean): void => {
    if (isLeading === (autoscaler !== undefined)) return;
    autoscaler?.stop();
    autoscaler = undefined;
    if (!isLeading) return;
    const scale: AutoscalerPorts["scale"] = async (request) => (autoscaler === own ? jobs.scale(request) : noLeader);
    const own = new Autoscaler({ ...common, ...sources, scale, store: consensus.store });
    autoscaler = own;
  };
  consensus.onLeadership(({ isEstablished }) => lead(isEstablished));
  consensus.onApplied((changes) => autoscaler?.changed(changes));
  return {
    statusOf: (store, policy) => (autoscaler ?? storedStatuses(settings, clock)).statusOf(store, policy),
    [Symbol.dispose]: () => lead(false),
  };
}

export function nodeAsker(clients: ClientsPort): AutoscalerPorts["askNode"] {
  return async (nodeId, allocIds) => {
    if (!clients.isConnected(nodeId)) return err("no_path", "the node is not connected");
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    // A node in this process does not watch the signal while it waits for a driver.
    const late = new Promise<undefined>((resolve) => signal.addEventListener("abort", () => resolve(undefined)));
    const bytesMax = allocIds.length * ANSWER_BYTES_PER_ALLOCATION;
    const asking = clients.ask(nodeId, { usageCounters: allocIds }, signal);
    const text = await Promise.race([asking.then((sent) => textOf(sent, undefined, bytesMax)), late]);
    if (!text) return err("timeout", "the node did not answer in time");
    const json = text.ok ? parseJson(text.value) : text;
    const answer = json.ok ? decodeJson(UsageCounters, json.value) : json;
    return answer.ok ? ok(answer.value.allocations ?? []) : answer;
  };
}

function prometheusAsker({ autoscaler }: AgentSettings, timers: Timers): AutoscalerPorts["askPrometheus"] {
  return async (name, { query, ...time }) => {
    const { url = "", secret_headers: secretHeaders = {} } = ownMember(autoscaler?.prometheus ?? {}, name) ?? {};
    const { queryPrometheus } = await import("#mesh/traffic");
    const context = { env: process.env, timers, timeoutMs: REQUEST_TIMEOUT_MS, signal: new AbortController().signal };
    return queryPrometheus({ address: url, query, headers: {}, secretHeaders }, context, time);
  };
}
