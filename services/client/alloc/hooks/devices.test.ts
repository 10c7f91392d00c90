import { expect, test } from "vitest";
import type { Additions } from "./contract.ts";
import { combined } from "./hook-runner.ts";

test("a template cannot replace the variables that name the devices of a task", () => {
  const env = { VISIBLE_DEVICES: "gpu-1" };
  const ofDevices = combined<Additions>({}, { env, deviceEnv: env });
  const added = combined(ofDevices, { env: { VISIBLE_DEVICES: "all", OTHER: "kept" } });
  expect(added.env).toEqual({ VISIBLE_DEVICES: "gpu-1", OTHER: "kept" });
});
