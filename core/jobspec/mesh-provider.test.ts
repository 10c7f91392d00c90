import { expect, test } from "vitest";
import { parseJobFile, preferNativeMesh } from "./mod.ts";

test("the native mesh is the default only for groups that have a connect block and do not choose Consul", () => {
  const connect = "connect {\nsidecar_service {}\n}";
  const group = (name: string, service: string): string =>
    `group "${name}" {\nservice {\n${service}\n}\ntask "t" {\nservice {}\n}\n}`;
  const groups = [group("mesh", connect), group("plain", ""), group("consul", `provider = "consul"\n${connect}`)];
  const { job } = parseJobFile(`job "a" {\n${groups.join("\n")}\n}`, { file: "a.hcl" });
  const providers = preferNativeMesh(job!).taskGroups?.map(({ services, tasks }) => [
    services?.[0]?.provider,
    tasks?.[0]?.services?.[0]?.provider,
  ]);
  expect(providers).toEqual([
    ["nomad", "nomad"],
    ["", ""],
    ["consul", ""],
  ]);
});
