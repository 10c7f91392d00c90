import type { RootKeyMeta } from "#core/model";
import { columns, idShower, timestamp } from "#cli/render";
import type { Context, Flag } from "#cli/shell";

export const verboseFlag: Flag = { name: "verbose", type: "bool", help: "Shows full ids." };

export function printKeys({ flags, io }: Context, keys: readonly RootKeyMeta[]): void {
  const showId = idShower(flags.bool("verbose"));
  const rows = keys.map(({ keyId, state, createTimeMs, publishTimeMs }) => [
    showId(keyId),
    state,
    timestamp(createTimeMs),
    publishTimeMs === 0 ? "" : timestamp(publishTimeMs),
  ]);
  io.out(`${columns([["Key", "State", "Create Time", "Publish Time"], ...rows])}\n`);
}
