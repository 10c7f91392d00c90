import { parseBool } from "#core/api";
import { err, type Failure, failure, FailureError, ok, type Result } from "#core/base";
import { FileRequest, type LogsRequest, type NodeAnswer } from "#core/rpc";
import { empty } from "#core/schema";
import { jsonText } from "#core/wire";
import { allocIdOf, type AnswerSource, askAllocation, BrokenAnswer, nodeOfAllocation, relay } from "../ask-node.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, type Reply, text } from "../reply.ts";
import type { ApiRequest } from "../request.ts";
import { encodeFrame } from "../stream-frame.ts";
import { type Handler, type Handlers, required } from "./handler.ts";
import { keptOn } from "./job-logs.ts";

const TEXT = "text/plain; charset=utf-8";

type Position = Pick<FileRequest, "origin" | "offset" | "follow">;

const list: Handler = (request, ports) => {
  const listFolder = empty(FileRequest, { allocId: allocIdOf(request), path: request.query("path") || "/" });
  return relay(request, askAllocation({ listFolder }, request, ports));
};

const stat: Handler = (request, ports) => {
  const file = fileOf(request);
  return file.ok ? relay(request, askAllocation({ statFile: file.value }, request, ports)) : failed(file.failure);
};

const cat: Handler = (request, ports) => read(fileOf(request), request, ports);
const readAt: Handler = (request, ports) => read(partOf(request), request, ports);

async function read(file: Result<FileRequest>, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const answer = file.ok ? await askAllocation({ readFile: file.value }, request, ports) : file;
  return answer.ok ? streamed(answer.value, sourceOf(request, ports), TEXT, true) : failedToRead(answer.failure);
}

/**
 * Returns the reply for a file that cannot be read. Nomad's API answers an invalid request with status 200 and the
 * error as the content, so Drover adds a header that distinguishes the error from a file. Other failures, such as a
 * node that is down, have their proper status.
 */
function failedToRead(reason: Failure): Reply {
  if (reason.code !== "bad_request" && reason.code !== "denied") return failed(reason);
  return text(reason.message, 200, { "X-Drover-Error": reason.code });
}

const stream: Handler = async (request, ports) => {
  const file = fileOf(request);
  if (!file.ok) return failed(file.failure);
  const position = positionOf(request, true);
  if (!position.ok) return failed(position.failure);
  const answer = await askAllocation({ streamFile: { ...file.value, ...position.value } }, request, ports);
  return answer.ok ? streamed(answer.value, sourceOf(request, ports), TEXT, false) : failed(answer.failure);
};

const logs: Handler = async (request, ports) => {
  const wanted = logOf(request);
  if (!wanted.ok) return failed(wanted.failure);
  const plain = flagOf(request, "plain", false);
  if (!plain.ok) return failed(plain.failure);
  // A node may keep the logs of an allocation that the servers no longer know. The caller then names that node in
  // `kept_on`.
  const [nodeId, nodeRequest] = [request.query("kept_on"), { logs: wanted.value }];
  const { allocId } = wanted.value;
  if (nodeId && request.sees && !(await keptOn(nodeId, allocId, request, ports)).some((kept) => kept.ID === allocId))
    return text(`Unknown allocation ${jsonText(allocId)}`, 404);
  const answer = await (nodeId
    ? ports.clients.ask(nodeId, nodeRequest, request.cancellation.signal)
    : askAllocation(nodeRequest, request, ports));
  if (!answer.ok) return failed(answer.failure);
  return streamed(answer.value, sourceOf(request, ports), plain.value ? "text/plain" : "application/json", plain.value);
};

/**
 * Streams the content of a file. Tasks write these bytes, so `nosniff` keeps a browser from treating them as a page of
 * this agent.
 */
export function streamed(answer: NodeAnswer, source: AnswerSource, contentType: string, isPlain: boolean): Reply {
  return {
    kind: "stream",
    contentType,
    chunks: chunksOf(answer, source, isPlain),
    headers: { "X-Content-Type-Options": "nosniff" },
  };
}

async function* chunksOf(
  { frames }: NodeAnswer,
  source: AnswerSource,
  isPlain: boolean,
): AsyncGenerator<Uint8Array | string> {
  try {
    for await (const frame of frames) {
      if (!isPlain) yield encodeFrame(frame);
      else if (frame.data) yield frame.data;
    }
  } catch (error) {
    throw error instanceof FailureError ? new BrokenAnswer(error.failure, source) : error;
  }
}

function sourceOf(request: ApiRequest, ports: HttpPorts): AnswerSource {
  const allocId = allocIdOf(request);
  const placed = nodeOfAllocation(allocId, ports);
  return { nodeId: placed.ok ? placed.value : (request.query("kept_on") ?? ""), allocId };
}

function fileOf(request: ApiRequest): Result<FileRequest> {
  const path = required(request.query("path"), "must provide a file name", "path");
  return path.ok ? ok(empty(FileRequest, { allocId: allocIdOf(request), path: path.value })) : path;
}

function partOf(request: ApiRequest): Result<FileRequest> {
  const file = fileOf(request);
  if (!file.ok) return file;
  const offset = byteCount("offset", request.query("offset") ?? "");
  if (!offset.ok) return offset;
  const limit = byteCount("limit", request.query("limit") || "0");
  return limit.ok ? ok({ ...file.value, offset: offset.value, limitBytes: limit.value }) : limit;
}

function logOf(request: ApiRequest): Result<LogsRequest> {
  const task = required(request.query("task"), "must provide task name", "task");
  if (!task.ok) return task;
  const type = request.query("type");
  if (type !== "stdout" && type !== "stderr")
    return err("bad_request", "must provide log type (stdout/stderr)", { field: "type" });
  const position = positionOf(request, false);
  if (!position.ok) return position;
  return ok({ allocId: allocIdOf(request), task: task.value, stream: type, ...position.value });
}

function positionOf(request: ApiRequest, followsByDefault: boolean): Result<Position> {
  const follow = flagOf(request, "follow", followsByDefault);
  if (!follow.ok) return follow;
  const offset = byteCount("offset", request.query("offset") || "0");
  if (!offset.ok) return offset;
  const origin = request.query("origin") || "start";
  if (origin !== "start" && origin !== "end")
    return err("bad_request", "origin must be start or end", { field: "origin" });
  return ok({ origin, offset: offset.value, follow: follow.value });
}

/** Parses a number of bytes. A negative number counts as zero. */
function byteCount(field: string, value: string): Result<number> {
  if (/^[+-]?\d+$/.test(value)) return ok(Math.min(Math.max(0, Number(value)), Number.MAX_SAFE_INTEGER));
  return err("bad_request", `error parsing ${field}: strconv.ParseInt: parsing ${jsonText(value)}: invalid syntax`, {
    field,
  });
}

function flagOf({ query }: ApiRequest, field: string, byDefault: boolean): Result<boolean> {
  const value = query(field) ?? "";
  const flag = value === "" ? byDefault : parseBool(value);
  if (flag !== undefined) return ok(flag);
  const cause = `strconv.ParseBool: parsing ${jsonText(value)}: invalid syntax`;
  return err("bad_request", `failed to parse ${field} field to boolean: ${cause}`, { field });
}

/** Always fails. Nomad's nodes use this endpoint to migrate ephemeral disks, but Drover's nodes do that over RPC. */
const snapshot: Handler = (request, { state }) =>
  state.store().allocations.slotOf(allocIdOf(request)) === undefined
    ? failed(failure("invalid", "allocation not found"))
    : failed(
        failure("not_built", "nodes do not exchange ephemeral disks over HTTP", {
          hint: "`drover alloc fs` reads the files of an allocation",
        }),
      );

export const allocationFiles = {
  "allocation.snapshot": snapshot,
  "files.list": list,
  "files.stat": stat,
  "files.cat": cat,
  "files.readAt": readAt,
  "files.stream": stream,
  "files.unknown": () => text("Invalid method", 404),
  "client.logs": logs,
} satisfies Partial<Handlers>;
