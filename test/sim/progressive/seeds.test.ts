import { expect, test } from "vitest";
import { reportRegions } from "./regions.ts";
import { reportVerdicts } from "./verdicts.ts";

test.each([
  ["at most 1 % of the verdicts on versions with young processes are wrong", reportVerdicts, 200],
  ["no region moves while an earlier one is bad", reportRegions, 16],
])(
  "%s",
  async (_, report, seeds) => {
    let text = "";
    expect(await report({ write: (line) => void (text += line) }, seeds, 1), text).toBe(true);
  },
  120_000,
);
