import { type Failure, failure, type FailureCode, failureCodes, withEllipsis } from "#core/base";
import { int, ref, struct, text, type DraftFields, type InferFields, type Struct } from "#core/schema";

const wirePlaceFields = { file: text(1), line: int(2), column: int(3) };
export interface WirePlace extends InferFields<typeof wirePlaceFields> {}
export const WirePlace: Struct<WirePlace, DraftFields<typeof wirePlaceFields>> = struct("RpcPlace", wirePlaceFields);

const wireFailureFields = {
  code: text(1),
  message: text(2),
  field: text(3),
  hint: text(4),
  place: ref(5, () => WirePlace, { nullable: true }),
};
/** A failure that one agent sends to another. The receiver acts on the code and only displays the text. */
export interface WireFailure extends InferFields<typeof wireFailureFields> {}
export const WireFailure: Struct<WireFailure, DraftFields<typeof wireFailureFields>> = struct(
  "RpcFailure",
  wireFailureFields,
);

/**
 * Prepares a failure for sending. The cause is left out, because it concerns only the machine where it happened. That
 * machine's log contains it.
 */
export function toWireFailure({ code, message, field, hint, place }: Failure): WireFailure {
  return { code, message, field: field ?? "", hint: hint ?? "", place: place ?? null };
}

/** The maximum length of each text in a server's refusal of a node's request. */
const REFUSAL_LENGTH_MAX = 500;

/** Like `toWireFailure`, for a failure that may quote the request of a caller who never reads the answer. */
export function toShortWireFailure(reason: Failure): WireFailure {
  const { message, field, hint, ...rest } = toWireFailure(reason);
  const cut = (whole: string): string => withEllipsis(whole, REFUSAL_LENGTH_MAX);
  return { ...rest, message: cut(message), field: cut(field), hint: cut(hint) };
}

/** Reads a failure that another agent sent. An unknown code becomes `internal`, which is shown and not retried. */
export function fromWireFailure({ code, message, field, hint, place }: WireFailure): Failure {
  const known = failureCodes.find((candidate): candidate is FailureCode => candidate === code) ?? "internal";
  return failure(known, message, {
    ...(field !== "" && { field }),
    ...(hint !== "" && { hint }),
    ...(place !== null && { place }),
  });
}
