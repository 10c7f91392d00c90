import { expect, test } from "vitest";
import { patternsIn, slowTextFor } from "./slow-patterns.ts";
import { trackedFiles, trackedSources } from "./tracked-sources.ts";

/**
 * The files that may contain slow regular expressions, because those never run on long untrusted input. Each entry
 * gives the reason.
 */
const EXCEPTIONS: ReadonlyMap<string, string> = new Map([
  ["core/hcl/functions/files.ts", "Only the command line has files, and the pattern is its user's own."],
  ["integrations/vault/client.ts", "The text is an error of Node's TLS library."],
  ["services/client/driver/docker/containers.ts", "The text is cut before it is searched."],
  ["services/client/driver/qemu/monitor.ts", "The monitor's answer is limited to 16,384 characters."],
  ["services/client/link/connection.ts", "The text is an error of the gRPC library."],
  ["services/client/network/catalog.ts", "The text comes from a plugin that the operator has installed."],
  ["services/client/supervisor/runc-errors.ts", "The text is cut before it is searched."],
]);

test("quadratic and exponential expressions are recognised", () => {
  const source = String.raw`check(/^ +| +$/g, /^(a+)+$/, /(?<!0)0+$/);`;
  expect(patternsIn(source).map((pattern) => slowTextFor(pattern) !== undefined)).toEqual([true, true, false]);
});

test("no regular expression of an agent is slow on long input", () => {
  const paths = trackedFiles().filter(
    (path) => /^(?:core|services|integrations|cli\/agent)\/.*(?<!\.test)\.ts$/.test(path) && !EXCEPTIONS.has(path),
  );
  const slow = [...trackedSources(paths)].flatMap(([path, source]) =>
    patternsIn(source).flatMap((pattern) => {
      const text = slowTextFor(pattern);
      return text === undefined ? [] : [`${path}: ${String(pattern)} on ${text}`];
    }),
  );
  expect(slow, "let a repetition begin only where its run begins, as in /(?<!0)0+$/").toEqual([]);
});
