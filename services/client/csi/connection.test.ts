import { expect, test } from "vitest";
import { Identity } from "#csi/csi";
import { callPlugin } from "./connection.ts";

test.each([
  ["plugin disks has stopped before it answered Probe", AbortSignal.abort()],
  ["plugin disks does not listen on its socket csi.sock", new AbortController().signal],
])("a call fails because %s", async (message, signal) => {
  const endpoint = { pluginId: "disks", folder: import.meta.dirname, signal };
  expect(await callPlugin(endpoint, Identity.method.probe, {})).toMatchObject({
    failure: { code: "unavailable", message },
  });
});
