import { err, type Failure, FailureError, failureOf, ok, type Result } from "#core/base";
import type { NodeAnswer, OpenRequest } from "#core/rpc";
import type { AnswerMemory } from "./answer-memory.ts";
import type { HttpPorts } from "./ports.ts";
import { failed, json, type Reply } from "./reply.ts";
import type { ApiRequest } from "./request.ts";

/** The maximum size of a node's answer, unless it is streamed. */
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

/** Says where a streamed answer comes from. */
export interface AnswerSource {
  readonly nodeId: string;
  readonly allocId?: string;
}

/** Ends a streamed answer because of its node or the connection to it, which is no fault of this server. */
export class BrokenAnswer extends FailureError {
  readonly source: AnswerSource;

  constructor(reason: Failure, source: AnswerSource) {
    super(reason);
    this.source = source;
  }
}

export function allocIdOf({ params }: ApiRequest): string {
  return params["id"] ?? "";
}

export function nodeOfAllocation(allocId: string, ports: HttpPorts): Result<string> {
  if (allocId === "") return err("bad_request", "must provide a valid alloc id", { field: "alloc" });
  const { allocations, nodes } = ports.state.store();
  const slot = allocations.slotOf(allocId);
  if (slot === undefined) return err("not_found", `Unknown allocation ${JSON.stringify(allocId)}`);
  return ok(nodes.idAt(allocations.columns.node.get(slot)));
}

/** Asks the node that runs the allocation in the path of the request. */
export async function askAllocation(
  nodeRequest: Partial<OpenRequest>,
  request: ApiRequest,
  ports: HttpPorts,
): Promise<Result<NodeAnswer>> {
  const nodeId = nodeOfAllocation(allocIdOf(request), ports);
  return nodeId.ok ? ports.clients.ask(nodeId.value, nodeRequest, request.cancellation.signal) : nodeId;
}

/** Reads the whole answer of a node. An answer for a caller of the API counts against `memory`. */
export async function textOf(
  answer: Result<NodeAnswer>,
  memory?: AnswerMemory,
  bytesMax = ANSWER_BYTES_MAX,
): Promise<Result<string>> {
  if (!answer.ok) return answer;
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const { data } of answer.value.frames) {
      length += data?.length ?? 0;
      if (length > bytesMax) return err("too_large", `the answer of the node exceeds ${bytesMax} bytes`);
      if (memory?.take(data?.length ?? 0) === false)
        return err("too_many", "this server is sending too many long answers", {
          hint: "try again when it has sent them",
        });
      if (data) chunks.push(data);
    }
  } catch (error) {
    return { ok: false, failure: failureOf(error) };
  }
  return ok(Buffer.concat(chunks).toString("utf8"));
}

/** Replies with the JSON that a node has sent, or with `success` if the node only had to do something. */
export async function relay(
  { memory }: ApiRequest,
  answer: Promise<Result<NodeAnswer>>,
  success?: Reply,
): Promise<Reply> {
  const text = await textOf(await answer, memory);
  return text.ok ? (success ?? json(text.value)) : failed(text.failure);
}
