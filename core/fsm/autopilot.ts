import { err, ok, type Result } from "#core/base";
import { AutopilotConfiguration } from "#core/model";
import { type InferFields, int, ref, struct } from "#core/schema";
import type { Applying, Outcome } from "./outcome.ts";

const fields = { configuration: ref(1, () => AutopilotConfiguration), checkIndex: int(2, { nullable: true }) };

export const autopilotCommandTypes = {
  autopilotConfigure: { number: 235, payload: struct("AutopilotConfigure", fields) },
} as const;

export const autopilotRules = { autopilotConfigure: configure };

function configure(
  { store, index }: Applying,
  { configuration, checkIndex }: InferFields<typeof fields>,
): Result<Outcome> {
  // Until settings are stored, those of the agent's configuration file apply, and their index counts as 1.
  const modifyIndex = store.autopilot.row?.modifyIndex ?? 1;
  if (checkIndex !== null && checkIndex !== modifyIndex)
    return err("conflict", `the autopilot configuration has index ${modifyIndex}, not ${checkIndex}`);
  store.autopilot.put({ ...configuration, createIndex: 1, modifyIndex: index });
  return ok({});
}
