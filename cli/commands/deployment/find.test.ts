import { expect, test } from "vitest";
import { ApiClient } from "#core/api";
import { ok, type Result } from "#core/base";
import { findAllocation } from "#cli/commands/alloc";
import { findJob } from "#cli/commands/job";
import type { Context } from "#cli/shell";
import { findDeployment } from "./find.ts";

/** Returns a context in which the agent's own region is empty, and every list of the region `us` has these ids. */
function contextOf(ids: readonly string[]): Context {
  const regions = [
    { Region: "eu", Status: "current", Data: [] },
    { Region: "us", Status: "current", Data: ids.map((id) => ({ ID: id })) },
  ];
  const send = ({ path }: { readonly path: string }) => {
    const body = JSON.stringify(decodeURIComponent(path).includes("region=*") ? { Regions: regions } : []);
    return Promise.resolve(ok({ status: 200, header: () => undefined, body }));
  };
  return { program: "drover", namespace: "", api: new ApiClient({ send }) } as Context;
}

const hintOf = (found: Result<unknown>): string | undefined => (found.ok ? undefined : found.failure.hint);

test.each([
  ["a job", findJob],
  ["an allocation", findAllocation],
  ["a deployment", findDeployment],
])("if %s exists only in another region, the hint names that region", async (_, find) => {
  expect(hintOf(await find(contextOf(["d058ac57-1"]), "d058ac57"))).toBe(
    "there is a match in region us; repeat the command with `-region us`",
  );
  expect(hintOf(await find(contextOf([]), "d058ac57")) ?? "").not.toContain("region");
});
