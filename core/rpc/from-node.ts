/** Decodes what nodes send, within limits. Some of it is read before the sender has proved that it is a node. */
import { err, type Result } from "#core/base";
import { decodeBinary, hasMoreJsonValues, parseJson } from "#core/wire";
import { DiskRequest, HELD_DISKS_MAX } from "./disk.ts";
import { CallUp } from "./node-call.ts";
import { NodeUp } from "./node-stream.ts";

/** This is enough for a registration with as many addresses, devices and cores as a node may have. */
const STREAM_OBJECTS_MAX = 32_768;
const CALL_OBJECTS_MAX = 16;
const ANSWER_VALUES_MAX = 512 * 1024;
const ANSWER_MEMBERS_MAX = 32 * 1024;

/** Strings are not counted, because a job with very many tags could otherwise cut its node off. */
export function decodeNodeUp(bytes: Uint8Array): Result<NodeUp> {
  return decodeBinary(NodeUp, bytes, { objectsMax: STREAM_OBJECTS_MAX });
}

export function decodeCallUp(bytes: Uint8Array): Result<CallUp> {
  return decodeBinary(CallUp, bytes, { objectsMax: CALL_OBJECTS_MAX });
}

export function decodeDiskRequest(bytes: Uint8Array): Result<DiskRequest> {
  return decodeBinary(DiskRequest, bytes, { objectsMax: CALL_OBJECTS_MAX, elementsMax: HELD_DISKS_MAX });
}

export function parseNodeAnswer(json: string, valuesMax = ANSWER_VALUES_MAX): Result<unknown> {
  if (hasMoreJsonValues(json, valuesMax, ANSWER_MEMBERS_MAX))
    return err("too_large", "the answer of the node has too many values");
  return parseJson(json);
}
