import { Authority, RegionReplication, RulesCursor } from "#core/model";
import { bool, bytes, durationNs, type InferFields, list, ref, struct, text } from "#core/schema";
import { Page } from "#core/sharing";

/** The timeout for messages that do not wait for a change. */
export const MESSAGE_TIMEOUT_MS = 3000;
/** The authority answers a request for changes after this time even if there are none. */
export const POLL_MS = 10_000;

/** Most messages carry the authority that their sender knows, so that news of a change spreads with them. */
const known = { authority: ref(1, () => Authority, { nullable: true }) };
const SentRow = struct("SentRow", {
  key: text(1),
  content: bytes(2),
  secret: text(3, { secret: true, nullable: true }),
});

const pullFields = {
  ...known,
  cursor: ref(2, () => RulesCursor, { nullable: true }),
  page: ref(3, () => Page, { nullable: true }),
};
export interface Pull extends InferFields<typeof pullFields> {}

const pulledFields = {
  /** If this differs from the authority in the request, the other fields are empty. */
  authority: ref(1, () => Authority),
  rows: list(
    2,
    ref.of(() => SentRow),
  ),
  isScan: bool(3),
  next: ref(4, () => Page, { nullable: true }),
  cursor: ref(5, () => RulesCursor, { nullable: true }),
  isBootstrapped: bool(6),
};
export interface Pulled extends InferFields<typeof pulledFields> {}

const secretsFields = {
  rows: list(
    1,
    ref.of(() => SentRow),
  ),
};
export interface SentSecrets extends InferFields<typeof secretsFields> {}

const reportFields = {
  ...known,
  /** The region that the reporting region regards as the authority, even if it has never reached that region. */
  follows: text(2),
  isHolder: bool(3),
  hasCopy: bool(4),
  problem: text(5),
  lastContactNs: durationNs(6, { nullable: true }),
  followers: list(
    7,
    ref.of(() => RegionReplication),
  ),
};
export interface Report extends InferFields<typeof reportFields> {}

const appointmentFields = { ...known, region: text(2), isForced: bool(3) };
export interface Appointment extends InferFields<typeof appointmentFields> {}
const Appointment = struct("Appointment", appointmentFields);

const News = struct("AuthorityNews", known);

export const messages = {
  pull: { name: "rules.pull", request: struct("Pull", pullFields), answer: struct("Pulled", pulledFields) },
  /** Asks the authority for its latest cursor. A region that has reached this cursor has all writes so far. */
  head: { name: "rules.head", request: News, answer: RulesCursor },
  /** Asks for rows that have been copied without their secrets. */
  secrets: {
    name: "rules.secrets",
    request: struct("SecretsQuestion", { keys: list(1, text) }),
    answer: struct("SentSecrets", secretsFields),
  },
  report: { name: "rules.report", request: News, answer: struct("Report", reportFields) },
  use: { name: "rules.use", request: struct("UseQuestion", { key: text(1) }), answer: struct("Use", { use: text(1) }) },
  giveUp: { name: "rules.give-up", request: Appointment, answer: Authority },
  take: { name: "rules.take", request: Appointment, answer: Authority },
};
