import { int, list, struct, text } from "#core/schema";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const SettingsBody = struct("SchedulerWorkers", {
  count: int(1),
  types: list(2, text),
});

/** Maps the activity of a worker to the `status` and `workload_status` that Nomad's API reports. */
const WORDS = {
  paused: { status: "Paused", workload_status: "Paused" },
  waiting: { status: "Started", workload_status: "WaitingToDequeue" },
  scheduling: { status: "Started", workload_status: "Scheduling" },
} as const;

const listWorkers: Handler = (_, { schedulers, agent }) => {
  const workers = schedulers.statuses().map(({ id, startedAtMs, activity }) => ({
    id,
    enabled_schedulers: schedulers.settings.types,
    started: new Date(startedAtMs).toISOString(),
    ...WORDS[activity],
  }));
  return json(JSON.stringify({ server_id: agent.serverName, schedulers: workers }));
};

function showSettings({ schedulers, agent }: HttpPorts): Reply {
  const { count, types } = schedulers.settings;
  return json(JSON.stringify({ server_id: agent.serverName, num_schedulers: count, enabled_schedulers: types }));
}

const configure: Handler = ({ body }, ports) => {
  const sent = decodeBody(SettingsBody, body);
  if (!sent.ok) return failed({ ...sent.failure, message: `Invalid request: ${sent.failure.message}` });
  const { count, types } = sent.value;
  const configured = ports.schedulers.configure({ count, types: types ?? ports.schedulers.settings.types });
  return configured.ok ? showSettings(ports) : failed(configured.failure);
};

export const schedulerHandlers = {
  "agent.schedulers": listWorkers,
  "agent.schedulers.read": (_, ports) => showSettings(ports),
  "agent.schedulers.write": configure,
} satisfies Partial<Handlers>;
