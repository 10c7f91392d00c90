import { FieldReader } from "./wire.ts";

/** The reason for a refusal is logged, and is kept for each refused resource. */
const REFUSAL_BYTES_MAX = 2_000;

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
export function readDelta(bytes: Uint8Array): DeltaAsked {
  // The members are listed one by one, because adding members to a spread object takes longer than reading the request.
  const asked: Writable<DeltaAsked> = {
    nodeId: undefined,
    typeUrl: "",
    nonce: "",
    refusal: undefined,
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
    else if (field.number === 3) subscribe.push(field.text);
    else if (field.number === 4) unsubscribe.push(field.text);
    else if (field.number === 5) known.push([field.innerText(1), field.innerText(2)]);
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
export function readWhole(bytes: Uint8Array): WholeAsked {
  const names: string[] = [];
  const asked: Writable<WholeAsked> = {
    nodeId: undefined,
    typeUrl: "",
    nonce: "",
    refusal: undefined,
    names,
    version: "",
  };
  for (const field = new FieldReader(bytes); field.next(); ) {
    if (field.number === 1) asked.version = field.text;
    else if (field.number === 2) asked.nodeId = field.innerText(1);
    else if (field.number === 3) names.push(field.text);
    else if (field.number === 4) asked.typeUrl = field.text;
    else if (field.number === 5) asked.nonce = field.text;
    else if (field.number === 6) asked.refusal = field.innerText(2, REFUSAL_BYTES_MAX);
  }
  return asked;
}
