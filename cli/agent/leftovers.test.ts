import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { leftoversIn } from "./leftovers.ts";

test("only records of Consul and Vault count as leftovers, and their empty folders do not", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-leftovers-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ["consul/default", "vault"]) mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, "vault/attributes"), "");
  expect(leftoversIn(folder)).toEqual([]);
  for (const name of ["consul/default/facts.json", "vault/1.grant"]) writeFileSync(join(folder, name), "");
  expect(leftoversIn(folder)).toEqual(["services and tokens in Consul", "tokens and leases in Vault"]);
});
