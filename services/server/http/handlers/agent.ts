import { Readable } from "node:stream";
import { noLeader } from "#core/base";
import { jsonText } from "#core/wire";
import type { HealthPart } from "../ports.ts";
import { failed, json, type Reply, text } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

const self: Handler = (_, ports) => json(ports.agent.self());
const members: Handler = (_, ports) => json(ports.agent.members());
const leader: Handler = (_, ports) => {
  const address = ports.agent.leaderAddress();
  return address === undefined ? text(noLeader.failure.message, 500) : json(jsonText(address));
};
const peers: Handler = (_, ports) => json(listText(ports.agent.peerAddresses()));
const regions: Handler = (_, ports) => json(listText([...ports.agent.regions()].sort()));

function listText(items: readonly string[]): string {
  return `[${items.map(jsonText).join(",")}]`;
}

const health: Handler = (request, ports) => {
  const wanted = request.query("type") ?? "";
  const { client, server } = ports.agent.health();
  const isWanted = (role: string): boolean => wanted === "" || wanted === role;
  const parts = { ...(isWanted("client") && client && { client }), ...(isWanted("server") && server && { server }) };
  const body = JSON.stringify(parts);
  const isHealthy = Object.values(parts).every((part: HealthPart) => part.ok);
  return isHealthy ? json(body) : text(body, 500);
};

const metrics: Handler = async (request, ports) => {
  const { status, contentType, body } = await ports.agent.metrics(request.query("format") ?? "");
  if (typeof body !== "string")
    return { kind: "stream", contentType, chunks: Readable.from(body, { highWaterMark: 1 }) };
  return contentType === "application/json" ? json(body) : text(body, status, { "Content-Type": contentType });
};

const collectGarbage: Handler = async (_, ports) => {
  const done = await ports.collectGarbage();
  return done.ok ? { kind: "empty", status: 200 } : failed(done.failure);
};

export function redirect(target: string): Reply {
  // The target comes from the request. These characters could add markup, and browsers read `/\host` as another site.
  const location = target.replace(/["<>\\]/g, encodeURIComponent);
  return {
    kind: "html",
    status: 307,
    text: `<a href="${location}">Temporary Redirect</a>.\n\n`,
    headers: { Location: location },
  };
}

export const agentHandlers = {
  "agent.self": self,
  "agent.members": members,
  "agent.health": health,
  "metrics.read": metrics,
  "status.leader": leader,
  "status.peers": peers,
  "regions.list": regions,
  "system.gc": collectGarbage,
} satisfies Partial<Handlers>;
