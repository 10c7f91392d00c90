import { err, noLeader } from "#core/base";
import { type ClientsPort, textOf } from "#server/http";
import { TimelineRecorder } from "#server/timelines";
import { inSlices, type Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import type { ServerPart } from "./server-part.ts";

const RETENTION_MS = 7 * 24 * 3_600_000;
const LOG_LINES = 20;
const NODE_TIMEOUT_MS = 3000;

type Ports = ConstructorParameters<typeof TimelineRecorder>[0];

/** Records timelines whenever this server is the leader, until the result is disposed of. */
export function openTimelines(
  { settings: { server = {} } }: AgentOptions,
  { consensus, disk }: ServerPart,
  clients: ClientsPort,
  { clock, timers, logger, telemetry }: Machine,
): Disposable {
  const options = {
    retentionMs: Math.max(0, server.timeline_retention ?? RETENTION_MS),
    logLines: server.timeline_log_lines ?? LOG_LINES,
  };
  const askNode: Ports["askNode"] = async (nodeId, request) => {
    const signal = AbortSignal.timeout(NODE_TIMEOUT_MS);
    const answer = await textOf(await clients.ask(nodeId, request, signal));
    return signal.aborted ? err("timeout", "it did not answer in time") : answer;
  };
  const ports = { askNode, clock, timers, logger: logger.child("timelines"), metrics: telemetry.metrics };
  let recorder: TimelineRecorder | undefined;
  const lead = (isLeading: boolean): void => {
    if (isLeading === (recorder !== undefined)) return;
    recorder?.stop();
    recorder = undefined;
    if (!isLeading) return;
    const propose: Ports["propose"] = async (command) =>
      recorder === own ? (disk.refusal ?? consensus.propose(command)) : noLeader;
    const own = new TimelineRecorder({ ...ports, propose, store: consensus.store }, options);
    recorder = own;
    void inSlices(own.catchUp());
  };
  consensus.onLeadership(({ isEstablished }) => lead(isEstablished));
  consensus.onApplied((changes) => recorder?.changed(changes));
  return { [Symbol.dispose]: () => lead(false) };
}
