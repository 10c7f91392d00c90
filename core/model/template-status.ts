/** Declares the state of a task's template, as its node knows it. It never contains the values that the template has read. */
import {
  instantMs,
  int,
  list,
  openWord,
  ref,
  struct,
  text,
  type DraftFields,
  type InferFields,
  type Struct,
} from "#core/schema";

const templateSourceFields = {
  /** The name that events also use, such as `kv.block(app/name)`. */
  name: text(1),
  /** A source is `stale` if the template keeps a value that cannot be read at the moment. */
  state: openWord<"current" | "missing" | "stale">(2),
  version: text(3),
  problem: text(4),
  receiveTimeMs: instantMs(5),
  /** The next action that the node will take to keep a secret current. */
  leaseEvent: openWord<"" | "renew" | "replace" | "read" | "retry">(6),
  leaseEventTimeMs: instantMs(7),
  leaseEndTimeMs: instantMs(8),
};
export interface TemplateSource extends InferFields<typeof templateSourceFields> {}
export const TemplateSource: Struct<TemplateSource, DraftFields<typeof templateSourceFields>> = struct(
  "TemplateSource",
  templateSourceFields,
);

const templateStatusFields = {
  task: text(1),
  destination: text(2),
  language: text(3),
  changeMode: text(4),
  /** A template is `waiting` for a missing value, and `pending` while a change has not been written yet. */
  state: openWord<"current" | "waiting" | "pending">(5),
  /** The number of complete renderings since the agent started. */
  renderings: int(6),
  renderTimeMs: instantMs(7),
  changeTimeMs: instantMs(8),
  changeReason: text(9),
  /** The total number of sources. The list may contain fewer. */
  sourceCount: int(10),
  sources: list(
    11,
    ref.of(() => TemplateSource),
  ),
  /** Says why the file may not be what its author expects. */
  warning: text(12),
};
export interface TemplateStatus extends InferFields<typeof templateStatusFields> {}
export const TemplateStatus: Struct<TemplateStatus, DraftFields<typeof templateStatusFields>> = struct(
  "TemplateStatus",
  templateStatusFields,
);
