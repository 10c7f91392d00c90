import { Readable } from "node:stream";
import { CHANNEL_IS_OFF } from "#core/api";
import { failure, ok, type Result } from "#core/base";
import { Attention, type ExpiringSecret } from "#core/model";
import { type Store, type TableName, watchKey } from "#core/store";
import { findAttention, type Viewer } from "#core/why";
import { encodeJson } from "#core/wire";
import { Channel } from "../channel.ts";
import { SLICE_MS } from "../json-list.ts";
import type { HttpPorts } from "../ports.ts";
import { answer } from "../read.ts";
import { failed, text } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { redirect } from "./agent.ts";
import type { Handler, Handlers, SocketHandler } from "./handler.ts";

const NOT_FOR_TASKS = failure("denied", "the Task API does not offer the channel", {
  hint: "send ordinary HTTP requests",
});

/** Covers all namespaces that the caller may read, whichever one the request names. */
const attention: Handler = (request, ports) => {
  const { accessorId, permissions } = request.caller;
  const viewer: Viewer = {
    seesJobsIn: request.sees ?? (() => true),
    seesNodes: permissions.inRegion("node:read"),
    seesToken: (id) => permissions.isManagement || id === accessorId,
  };
  const tables: TableName[] = ["jobs", "job_summaries", "allocs", "evals", "deployments"];
  if (viewer.seesNodes) tables.push("nodes");
  if (permissions.isManagement) tables.push("acl_token");
  const find = (store: Store) =>
    ok({ index: store.tableIndex(...tables) || 1, json: () => attentionJson(store, viewer, request, ports) });
  return answer({ watch: tables.map(watchKey.table), find }, request, ports);
};

async function attentionJson(
  store: Store,
  viewer: Viewer,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Result<string>> {
  const held = store.hold();
  try {
    const steps = findAttention(store, viewer, ports.clock.nowMs());
    let [step, endMs] = [steps.next(), performance.now() + SLICE_MS];
    for (; !step.done; step = steps.next()) {
      if (performance.now() < endMs) continue;
      await ports.yieldQueue.next();
      endMs = performance.now() + SLICE_MS;
    }
    const secrets = [...expiringCertificate(request, ports), ...(step.value.secrets ?? [])];
    return ok(encodeJson(Attention, { ...step.value, secrets }));
  } finally {
    held[Symbol.dispose]();
  }
}

function expiringCertificate({ caller }: ApiRequest, { agent }: HttpPorts): ExpiringSecret[] {
  const found = caller.permissions.inRegion("agent:read") ? agent.expiringCertificate() : undefined;
  return found ? [{ kind: "certificate", id: agent.serverName, namespace: "", ...found }] : [];
}

const channel: SocketHandler = ({ address, isFromTask }, { uiEnabled, connectToSelf, timers }) => {
  if (!uiEnabled) return failed(CHANNEL_IS_OFF);
  // A node limits the open requests of each job, but cannot see those inside a channel. One job could therefore use up
  // the share of all tasks on its node.
  if (isFromTask) return failed(NOT_FOR_TASKS);
  const ports = { connect: () => connectToSelf(address), timers };
  return { kind: "upgrade", serve: (socket) => new Channel(socket, ports).serve() };
};

/** The query is kept, because `drover ui` puts the namespace and a one-time token into it. */
const root: Handler = ({ search }) => {
  const query = new URLSearchParams(search).toString();
  return redirect(query === "" ? "/ui/" : `/ui/?${query}`);
};

const file: Handler = async ({ params, acceptsGzip = false }, { readUiFile }) => {
  const { status, headers, body } = await readUiFile(params["file"] ?? "", acceptsGzip);
  if (status !== 200) return text(Buffer.from(body).toString(), status, headers);
  return { kind: "stream", contentType: headers["Content-Type"] ?? "", chunks: Readable.from([body]), headers };
};

export const uiHandlers = {
  "attention.read": attention,
  "agent.channel": channel,
  "ui.root": root,
  "ui.bare": root,
  "ui.page": file,
  "ui.file": file,
} satisfies Partial<Handlers>;
