import { err, type Logger, ok, orThrow, type Result } from "#core/base";
import {
  AllocFileInfo,
  AllocResourceUsage,
  HostStats,
  HostVolume,
  KeptAllocation,
  LogPages,
  TemplateStatus,
} from "#core/model";
import {
  type AnswerFrame,
  CsiAnswer,
  type CsiCall,
  type FileRequest,
  type LogsRequest,
  type MetaRequest,
  type NodeAnswer,
  type OpenRequest,
  UsageCounters,
} from "#core/rpc";
import type { Struct } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { AllocFiles, StreamRequest } from "#client/files";
import type { RpcLinkOptions } from "#client/link";
import type { ClientNode } from "./client-node.ts";
import { standDown } from "./stand-down.ts";

const FRAME_BYTES = 64 * 1024;
/**
 * The maximum size of the dynamic metadata. It must stay small, because it is part of every registration of the node.
 */
const DYNAMIC_META_BYTES_MAX = 64 * 1024;

type Answer = Result<NodeAnswer>;

/** Answers a request from a server, whether that server is in this process or not. */
export async function answerRequest(
  node: ClientNode,
  open: Partial<OpenRequest>,
  signal: AbortSignal,
): Promise<Answer> {
  const { commands } = node;
  if (open.exec) return commands.exec(open.exec, signal);
  if (open.diagnosis && node.diagnose) return node.diagnose(open.diagnosis, signal);
  if (open.sendDisk) return node.allocations.sendDisk(open.sendDisk);
  if (open.logs) return answerLogs(node, open.logs, signal);
  if (open.logPages)
    return asText(ok(await node.logs.pages(open.logPages, signal)), (pages) => encodeJson(LogPages, pages));
  if (open.keptLogs) return asText(ok(node.logs.listKept(open.keptLogs)), listEncoder(KeptAllocation));
  if (open.restart) return done(commands.restart(open.restart.allocId, open.restart.task, open.restart.allTasks));
  if (open.signal) return done(await commands.signal(open.signal.allocId, open.signal.task, open.signal.signal));
  if (open.pause)
    return asText(commands.pause(open.pause.allocId, open.pause.task, open.pause.state), (state) =>
      JSON.stringify({ ScheduleState: state }),
    );
  if (open.checks) return asText(commands.checks(open.checks.allocId), (json) => json);
  if (open.proxies) return asText(await commands.proxies(open.proxies.allocId), (json) => json);
  if (open.usage)
    return asText(await commands.usage(open.usage.allocId, open.usage.task), (used) =>
      encodeJson(AllocResourceUsage, used),
    );
  if (open.usageCounters?.length)
    return asText(ok(await commands.usageCounters(open.usageCounters)), (allocations) =>
      encodeJson(UsageCounters, { allocations }),
    );
  const templates = open.templates ?? open.renderTemplates;
  if (templates)
    return asText(
      await commands.templates(templates.allocId, templates.task, !open.templates),
      listEncoder(TemplateStatus),
    );
  if (open.collect) return done(await commands.collect(open.collect));
  if (open.collectAll) return done(ok(await commands.collectAll()));
  if (open.hostStats) return asText(ok(await commands.hostStats()), (stats) => encodeJson(HostStats, stats));
  if (open.volume) return ok({ frames: volumeFrames(node, open.volume) });
  if (open.csi) return ok({ frames: csiFrames(node, open.csi) });
  if (open.readIdentity)
    return asText(await node.tokens.claims(signal), (claims) => JSON.stringify({ Claims: claims }));
  if (open.renewIdentity) return asText(await node.tokens.renew(signal), () => "{}");
  if (open.meta) return answerMeta(node, open.meta);
  const file = open.listFolder ?? open.statFile ?? open.readFile ?? open.streamFile;
  if (!file) return err("not_built", "this client does not know the server's request", { hint: "upgrade its agent" });
  const files = commands.files(file.allocId);
  return files.ok ? answerFile(files.value, open, file, signal) : files;
}

/** Returns the options with which a link answers for a node. `current` returns undefined until the node is open. */
export function answeringFor(
  current: () => ClientNode | undefined,
  logger: Logger,
): Pick<RpcLinkOptions, "requests" | "namespaceOf" | "onTaken"> {
  return {
    requests() {
      const node = current();
      return node && answerRequest.bind(undefined, node);
    },
    namespaceOf(open) {
      const node = current();
      return node && namespaceOfRequest(node, open);
    },
    onTaken: () => standDown(current()?.allocations.all ?? [], logger),
  };
}

/** Returns the namespace that a request concerns. A request about the node itself has none. */
function namespaceOfRequest({ logs }: ClientNode, open: OpenRequest): string | undefined {
  const file = open.logs ?? open.listFolder ?? open.statFile ?? open.readFile ?? open.streamFile;
  const action = open.exec ?? open.restart ?? open.signal ?? open.pause ?? open.renderTemplates;
  const target = file ?? action ?? open.checks ?? open.proxies ?? open.usage ?? open.templates;
  return target ? logs.namespaceOf(target.allocId) : open.logPages?.namespace;
}

function answerLogs({ logs }: ClientNode, request: LogsRequest, signal: AbortSignal): Answer {
  const log = { task: request.task, stream: request.stream === "stderr" ? "stderr" : "stdout" } as const;
  const frames = logs.stream(request.allocId, log, streamRequest(request), signal);
  return frames.ok ? ok({ frames: frames.value }) : frames;
}

async function answerFile(
  files: AllocFiles,
  open: Partial<OpenRequest>,
  request: FileRequest,
  signal: AbortSignal,
): Promise<Answer> {
  const { path, offset, limitBytes } = request;
  if (open.listFolder) return asText(await files.list(path, signal), listEncoder(AllocFileInfo));
  if (open.statFile) return asText(await files.stat(path), (info) => encodeJson(AllocFileInfo, info));
  if (open.readFile) {
    const chunks = await files.read(path, offset, limitBytes || undefined);
    return chunks.ok ? ok({ frames: framesOf(chunks.value) }) : chunks;
  }
  const frames = await files.stream(path, streamRequest(request), signal);
  return frames.ok ? ok({ frames: frames.value }) : frames;
}

/**
 * Applies a volume and yields the result. The work happens while the answer is read, because a plugin may take longer
 * than a server waits for an answer to begin.
 */
async function* volumeFrames({ volumes }: ClientNode, volume: HostVolume): AsyncGenerator<AnswerFrame> {
  const applied = orThrow(await volumes.apply(volume));
  yield* framesOf([Buffer.from(encodeJson(HostVolume, applied))]);
}

async function* csiFrames({ volumes, allocations }: ClientNode, call: CsiCall): AsyncGenerator<AnswerFrame> {
  const answer = orThrow(await volumes.csi.answer(call, allocations.get(call.claim.allocId)?.isDone === false));
  yield* framesOf([Buffer.from(encodeJson(CsiAnswer, answer))]);
}

function streamRequest({ origin, offset, follow }: LogsRequest | FileRequest): StreamRequest {
  return { origin: origin === "end" ? "end" : "start", offset, follow };
}

function answerMeta(node: ClientNode, { set, unset }: MetaRequest): Answer {
  const changes = { ...Object.fromEntries((unset ?? []).map((key) => [key, null])), ...set };
  const remaining = Object.entries({ ...node.meta.dynamic, ...changes }).filter(([, value]) => value !== null);
  if (Buffer.byteLength(JSON.stringify(remaining)) > DYNAMIC_META_BYTES_MAX)
    return err("too_large", `the dynamic metadata of a node may have at most ${DYNAMIC_META_BYTES_MAX} bytes`, {
      hint: "remove keys with `drover node meta apply -unset KEY`",
    });
  const changed = Object.keys(changes).length === 0 ? ok(node.meta) : node.setMeta(changes);
  return asText(changed, (all) => JSON.stringify({ Dynamic: all.dynamic, Meta: all.meta, Static: all.static }));
}

/** The answer to a request that only asks for something to be done. */
function done(result: Result<unknown>): Answer {
  return asText(result, () => "");
}

function listEncoder<T>(noun: Struct<T>): (items: readonly T[]) => string {
  return (items) => `[${items.map((item) => encodeJson(noun, item)).join(",")}]`;
}

function asText<T>(result: Result<T>, encode: (value: T) => string): Answer {
  return result.ok ? ok({ frames: framesOf([Buffer.from(encode(result.value))]) }) : result;
}

async function* framesOf(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<AnswerFrame> {
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += FRAME_BYTES)
      yield { file: "", offset: 0, data: chunk.subarray(at, at + FRAME_BYTES) };
}
