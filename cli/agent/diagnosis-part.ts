import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { err, failureOf, noLeader, ok, type Result } from "#core/base";
import { isReachable, type Member } from "#core/gossip";
import type { AnswerFrame, DiagnosisRequest, NodeAnswer } from "#core/rpc";
import type { Diagnose } from "#cli/diagnosis";
import type { DiagnosisPort } from "#server/http";
import { joinAddress, type Peers } from "#server/peers";
import type { ServerPart } from "./server-part.ts";

/**
 * The name of the peer stream for diagnosis requests. The caller sends a request as JSON, and receives a `Result` as
 * JSON, followed by the body of the answer.
 */
const SERVICE = "diagnosis";

/** Lets the servers of a region ask each other about their processes. */
export function openDiagnosis({ peers, membership, identity }: ServerPart, own: Diagnose): DiagnosisPort {
  peers.serve(SERVICE, (stream) => stream.once("data", (request: Buffer) => void answer(stream, request, own)));
  const ofServer: DiagnosisPort["ofServer"] = (name) => async (request, signal) => {
    const wanted = name === "leader" ? membership.leaderId : name;
    if (wanted === undefined) return noLeader;
    const tags = memberNamed(membership.pool.members, wanted)?.tags;
    if (!tags)
      return err("bad_request", `unknown Nomad server ${name}`, { hint: "`drover server members` lists them" });
    if (tags["id"] === identity.serverId) return own(request, signal);
    return ask(peers, joinAddress(tags["rpc_addr"] ?? "", Number(tags["port"])), request, signal);
  };
  return { own, ofServer };
}

function memberNamed(members: readonly Member[], wanted: string): Member | undefined {
  const named = members.filter(
    ({ name, tags }) => tags["id"] === wanted || [wanted, `${wanted}.${tags["region"]}`].includes(name),
  );
  return named.find(isReachable) ?? named[0];
}

async function answer(stream: Duplex, request: Buffer, own: Diagnose): Promise<void> {
  const hungUp = new AbortController();
  for (const event of ["end", "close"]) stream.once(event, () => hungUp.abort());
  async function* messages(): AsyncGenerator<Uint8Array> {
    const answered = await own(JSON.parse(request.toString()) as DiagnosisRequest, hungUp.signal);
    yield Buffer.from(JSON.stringify(answered.ok ? ok(null) : answered));
    if (answered.ok) for await (const { data } of answered.value.frames) if (data) yield data;
  }
  // Errors need no handling here: the pipeline destroys the stream, and the other server notices that.
  await pipeline(messages(), stream).catch(() => undefined);
}

async function ask(
  peers: Peers,
  address: string,
  request: DiagnosisRequest,
  signal: AbortSignal,
): Promise<Result<NodeAnswer>> {
  const opened = await peers.open(address, SERVICE);
  if (!opened.ok) return opened;
  const stream = opened.value;
  const hangUp = (): void => void stream.destroy();
  signal.addEventListener("abort", hangUp, { once: true });
  try {
    signal.throwIfAborted();
    stream.write(Buffer.from(JSON.stringify(request)));
    const messages = stream[Symbol.asyncIterator]() as AsyncIterableIterator<Buffer>;
    const outcome = JSON.parse(String((await messages.next()).value)) as Result<null>;
    if (outcome.ok) return ok({ frames: framesOf(messages) });
    hangUp();
    return outcome;
  } catch (error) {
    hangUp();
    return err("unavailable", `the server at ${address} did not answer`, { cause: failureOf(error) });
  }
}

async function* framesOf(messages: AsyncIterable<Buffer>): AsyncGenerator<AnswerFrame> {
  for await (const data of messages) yield { file: "", offset: 0, data };
}
