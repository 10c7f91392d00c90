/**
 * The foundation of all other modules: assertions, failures as values, interfaces for injected dependencies (clock,
 * random numbers, logger), and a few containers. It imports no other module.
 */
export { assert, unreachable } from "./assert.ts";
export { backoffMs } from "./backoff.ts";
export { fromBase64, toBase64 } from "./base64.ts";
export { utf8Decode, utf8Encode, compareBytes, concatBytes, toHex, fromHex } from "./bytes.ts";
export { FixedWidthReader, FixedWidthWriter } from "./byte-fields.ts";
export { BoundedQueue } from "./bounded-queue.ts";
export { builtEntry } from "./built-entry.ts";
export {
  type Buggify,
  type Clock,
  type Logger,
  type LogFields,
  type LogLevel,
  neverBuggify,
  type Random,
  type TimerHandle,
  type Timers,
} from "./contracts.ts";
export { crc32c } from "./crc32c.ts";
export { bulkCrc32c, type Checksum } from "./crc32c-bulk.ts";
export { type ChecksumMemory, compiledMemory, plainMemory } from "./crc32c-memory.ts";
export { ExactNumber } from "./exact-number.ts";
export {
  type Failure,
  type FailureCode,
  FailureError,
  failure,
  failureCodes,
  failureOf,
  messageWithHint,
  type Place,
  type Result,
  retryClass,
  httpStatus,
  err,
  noLeader,
  ok,
  orThrow,
  resultOf,
} from "./failure.ts";
export { matchesGlob } from "./glob.ts";
export { FairQueue } from "./fair-queue.ts";
export { Heap } from "./heap.ts";
export { isUuid, shortId, UUID_BYTES, uuidBytesFrom, uuidFromBytes, uuidFrom, uuidToBytes } from "./ids.ts";
export { objectOf, setMember } from "./members.ts";
export { nearest } from "./nearest.ts";
export { ownMember } from "./own-member.ts";
export { pick } from "./pick.ts";
export { product } from "./product.ts";
export { Prng } from "./prng.ts";
export { REDACTED, Secret } from "./secret.ts";
export { Semaphore } from "./semaphore.ts";
export {
  isCausedByNode,
  meansNodeTrouble,
  meansOutOfFiles,
  meansOutOfSpace,
  OPEN_FILES_HINT,
  storageHint,
} from "./shortage.ts";
export { slicesOf, slicesWithin } from "./slices.ts";
export { sortedLazily } from "./sorted-lazily.ts";
export { Turns } from "./turns.ts";
export { withEllipsis } from "./ellipsis.ts";
export { shellWord } from "./shell-word.ts";
