import { baseAllowance, bytesOfName, demandWithin } from "./allowance.ts";
import { FieldReader } from "./wire.ts";

/** The reason for a refusal is logged, and is kept for each refused resource. */
const REFUSAL_BYTES_MAX = 2_000;
/** V8 does not hash the content of strings beyond 16,383 characters, so a set of such names takes quadratic time. */
const NAME_LENGTH_MAX = 8_192;
const VERSION_LENGTH_MAX = 128;

/**
 * The parts that delta and state-of-the-world requests have in common. Requests are read with `FieldReader` instead of
 * the protobuf library for speed: the first request of each Envoy describes over 500 extensions, only the node's ID
 * matters here, and after a restart thousands of Envoys connect at the same time.
 */
export interface DiscoveryAsked {
  /** The ID of the node, or undefined if the request does not describe the node. */
  readonly nodeId: string | undefined;
  readonly typeUrl: string;
  readonly nonce: string;
  readonly refusal: string | undefined;
  /** The size of all names in the request, in the unit of `bytesOfName`. */
  readonly namedBytes: number;
}

export interface DeltaAsked extends DiscoveryAsked {
  readonly subscribe: readonly string[];
  readonly unsubscribe: readonly string[];
  readonly known: Readonly<Record<string, string>>;
}

export interface WholeAsked extends DiscoveryAsked {
  readonly names: readonly string[];
  readonly version: string;
}

type Writable<T> = { -readonly [Name in keyof T]: T[Name] };

/** Shared empty values, because most requests are acknowledgements without names. */
const none: readonly string[] = [];
const noneKnown: Readonly<Record<string, string>> = {};

/**
 * Reads a `DeltaDiscoveryRequest`. Its fields are node (1), type_url (2), resource_names_subscribe (3),
 * resource_names_unsubscribe (4), initial_resource_versions (5), response_nonce (6) and error_detail (7).
 */
export function readDelta(bytes: Uint8Array, bytesMax = baseAllowance.requestBytes): DeltaAsked {
  // The members are listed one by one, because adding members to a spread object takes longer than reading the request.
  const asked: Writable<DeltaAsked> = {
    nodeId: undefined,
    typeUrl: "",
    nonce: "",
    refusal: undefined,
    namedBytes: 0,
    subscribe: none,
    unsubscribe: none,
    known: noneKnown,
  };
  const subscribe: string[] = [];
  const unsubscribe: string[] = [];
  const known: [string, string][] = [];
  for (const field = new FieldReader(bytes); field.next(); ) {
    if (field.number === 1) asked.nodeId = field.innerText(1);
    else if (field.number === 2) asked.typeUrl = field.text;
    else if (field.number === 3) subscribe.push(counted(field.text, asked, bytesMax));
    else if (field.number === 4) unsubscribe.push(counted(field.text, asked, bytesMax));
    else if (field.number === 5)
      known.push([counted(field.innerText(1), asked, bytesMax), checkedVersion(field.innerText(2))]);
    else if (field.number === 6) asked.nonce = field.text;
    else if (field.number === 7) asked.refusal = field.innerText(2, REFUSAL_BYTES_MAX);
  }
  if (subscribe.length > 0) asked.subscribe = subscribe;
  if (unsubscribe.length > 0) asked.unsubscribe = unsubscribe;
  if (known.length > 0) asked.known = Object.fromEntries(known);
  return asked;
}

/**
 * Reads a `DiscoveryRequest`. Its fields are version_info (1), node (2), resource_names (3), type_url (4),
 * response_nonce (5) and error_detail (6).
 */
export function readWhole(bytes: Uint8Array, bytesMax = baseAllowance.requestBytes): WholeAsked {
  const names: string[] = [];
  const asked: Writable<WholeAsked> = {
    nodeId: undefined,
    typeUrl: "",
    nonce: "",
    refusal: undefined,
    namedBytes: 0,
    names,
    version: "",
  };
  for (const field = new FieldReader(bytes); field.next(); ) {
    if (field.number === 1) asked.version = checkedVersion(field.text);
    else if (field.number === 2) asked.nodeId = field.innerText(1);
    else if (field.number === 3) names.push(counted(field.text, asked, bytesMax));
    else if (field.number === 4) asked.typeUrl = field.text;
    else if (field.number === 5) asked.nonce = field.text;
    else if (field.number === 6) asked.refusal = field.innerText(2, REFUSAL_BYTES_MAX);
  }
  return asked;
}

/** Names are counted while they are read, so that a request with millions of them is given up early. */
function counted(name: string, asked: Writable<DiscoveryAsked>, bytesMax: number): string {
  demandWithin(name.length, NAME_LENGTH_MAX, "the name of a resource is too long");
  asked.namedBytes += bytesOfName(name);
  demandWithin(asked.namedBytes, bytesMax, "a request names far more resources than this proxy has");
  return name;
}

function checkedVersion(version: string): string {
  demandWithin(version.length, VERSION_LENGTH_MAX, "the version of a resource is too long");
  return version;
}
