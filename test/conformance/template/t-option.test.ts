import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const table = JSON.parse(readFileSync(join(import.meta.dirname, "../../../dist/commands.json"), "utf8")) as {
  readonly commands: Readonly<Record<string, { readonly flags: readonly string[] }>>;
};

test("every command with -json also has -t, unless its -json means something else", () => {
  const without = Object.entries(table.commands).filter(
    ([, { flags }]) => flags.includes("json") && !flags.includes("t="),
  );
  // The `-json` flag of these commands does not print an answer of the API: it selects the format of a file, of
  // events, or of log entries.
  const others =
    /^(?:job )?(?:run|plan|validate)$|^(?:node pool|namespace|quota|volume) (?:apply|init)$|^operator raft log$|^mesh canary$|^job logs$|^monitor$|^policy test$/;
  expect(without.map(([name]) => name).filter((name) => !others.test(name))).toEqual([]);
});
