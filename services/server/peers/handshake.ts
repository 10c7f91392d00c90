import { createHmac, randomUUID, timingSafeEqual } from "node:crypto";
import type { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";

const HELLO_BYTES_MAX = 2048;
/** Replaces the handshake on a connection where an earlier stream has completed one for the same service. */
export const RESUME = Buffer.from("resume");

export interface PeerIdentity {
  readonly id: string;
  /** The advertised address of the RPC port. */
  readonly address: string;
  readonly region: string;
}

/** Contains what a server says about itself in a handshake. */
export interface Introduction extends PeerIdentity {
  /** The id is empty until the server belongs to a cluster. */
  readonly clusterId: string;
  readonly hasAccessControl?: boolean | undefined;
}

/**
 * The first message of each side. Each side then proves that it has a gossip key by sending an HMAC of both hellos.
 * Such a proof is useless on any other stream, because the nonces differ.
 */
export interface Hello extends Introduction {
  readonly service: string;
  readonly nonce: string;
}

/** The first messages of a stream, exactly as they were sent. */
interface Hellos {
  readonly caller: Buffer;
  readonly callee: Buffer;
}

/** The gossip keys. Proofs are made with the first key and may match any key. Without keys, no proof is required. */
type Keys = readonly Uint8Array[];

const noAnswer = err("unavailable", "it did not answer");
const wrongKey = err("denied", "the two servers do not share a gossip key; check server.encrypt");

/** Runs the caller's side of the handshake with the server at `address`. */
export async function greet(
  stream: Duplex,
  own: Introduction,
  { address, service, region }: Pick<Hello, "address" | "service" | "region">,
  keys: Keys,
): Promise<Result<Hello>> {
  const sent = sendHello(stream, own, service);
  const received = await nextMessage(stream);
  const hello = parseHello(received);
  if (!received || !hello) return noAnswer;
  // Without this check, an impostor at this address could pass the proof on to a real server.
  if (hello.address !== address) return err("denied", `it advertises the address ${hello.address}`);
  if (hello.region !== region) return err("denied", `it belongs to the region ${hello.region}`);
  const hellos = { caller: sent, callee: received };
  stream.write(proof(keys[0], "caller", hellos));
  const answer = await nextMessage(stream);
  if (!answer) return noAnswer;
  return isProof(answer, keys, "callee", hellos) ? ok(hello) : wrongKey;
}

/** An authenticated caller, and the gossip key that it used. The key is undefined if no proof is required. */
export interface Proven {
  readonly hello: Hello;
  readonly key: Uint8Array | undefined;
}

interface Admission {
  /** Returns the handshake of an earlier stream on the same connection, if the caller may resume it. */
  readonly earlier: () => Proven | undefined;
  /** Returns the reason why the caller may not use the service that it asks for. */
  readonly refusalOf: (hello: Hello) => string | undefined;
}

/** Runs the callee's side of the handshake. The callee sends its proof only after it has verified the caller's. */
export async function answerGreeting(
  stream: Duplex,
  own: Introduction,
  keys: Keys,
  { earlier, refusalOf }: Admission,
): Promise<Result<Proven>> {
  const received = await nextMessage(stream);
  const resumed = received?.equals(RESUME) ? earlier() : undefined;
  if (resumed) return ok(resumed);
  const hello = parseHello(received);
  if (!received || !hello) return err("bad_request", "the stream does not begin with the greeting of a server");
  const refusal = refusalOf(hello);
  if (refusal !== undefined) return err("denied", refusal);
  const hellos = { caller: received, callee: sendHello(stream, own, hello.service) };
  const answer = await nextMessage(stream);
  if (!answer) return noAnswer;
  if (!isProof(answer, keys, "caller", hellos)) return wrongKey;
  stream.write(proof(keys[0], "callee", hellos));
  return ok({ hello, key: keys.find((key) => isProof(answer, [key], "caller", hellos)) });
}

function sendHello(stream: Duplex, own: Introduction, service: string): Buffer {
  const bytes = Buffer.from(JSON.stringify({ ...own, service, nonce: randomUUID() }));
  stream.write(bytes);
  return bytes;
}

function parseHello(bytes: Buffer | undefined): Hello | undefined {
  if (!bytes || bytes.length > HELLO_BYTES_MAX) return undefined;
  const hello = parseMessage(bytes) as Hello | undefined;
  const fields = [hello?.id, hello?.address, hello?.region, hello?.clusterId, hello?.service, hello?.nonce];
  return fields.every((field) => typeof field === "string") ? hello : undefined;
}

function proof(key: Uint8Array | undefined, role: keyof Hellos, { caller, callee }: Hellos): Buffer {
  return createHmac("sha256", key ?? "none")
    .update(`drover peer ${role}`)
    .update(caller)
    .update(callee)
    .digest();
}

function isProof(bytes: Buffer, keys: Keys, role: keyof Hellos, hellos: Hellos): boolean {
  const valid = keys.map((key) => proof(key, role, hellos));
  return keys.length === 0 || valid.some((each) => each.length === bytes.length && timingSafeEqual(each, bytes));
}

/** Returns undefined if the message is missing or is not JSON. */
export function parseMessage(bytes: Buffer | undefined): unknown {
  try {
    return JSON.parse(String(bytes));
  } catch {
    return undefined;
  }
}

/** Reads one message and leaves the later ones in the stream. Returns undefined if the stream ends first. */
export function nextMessage(stream: Duplex): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    const look = (): void => {
      const message = stream.read() as Buffer | null;
      if (message === null && stream.readable) return;
      stream.off("readable", look).off("end", look).off("close", look);
      // Resolve in the next tick. Node needs that long to notice that the `readable` listener is gone, and until then
      // the caller could not switch the stream to flowing mode.
      process.nextTick(resolve, message ?? undefined);
    };
    stream.on("readable", look).on("end", look).on("close", look);
    look();
  });
}
