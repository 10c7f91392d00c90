import { expect, test } from "vitest";
import { err, ok, type Result } from "#core/base";
import { LivenessProbe } from "./liveness-probe.ts";

const silence = err("timeout", "no answer within 5 s");

test("Envoy counts as hung after two unanswered probes in a row, until it answers", async () => {
  const lines: string[] = [];
  let answer: Result<unknown> = silence;
  const liveness = new LivenessProbe({
    ask: () => Promise.resolve(answer),
    pid: () => 7,
    logger: { log: (_level: string, text: string) => void lines.push(text) } as never,
  });
  const isSilentAfter = async (next: Result<unknown>): Promise<boolean> => {
    answer = next;
    await liveness.check();
    return liveness.isSilent;
  };
  expect(await isSilentAfter(silence)).toBe(false);
  expect(await isSilentAfter(ok("LIVE"))).toBe(false);
  expect(await isSilentAfter(silence)).toBe(false);
  expect(await isSilentAfter(err("unavailable", "no such socket"))).toBe(false);
  expect(await isSilentAfter(silence)).toBe(true);
  expect(await isSilentAfter(err("unavailable", "no such socket"))).toBe(true);
  expect(await isSilentAfter(ok("LIVE"))).toBe(false);
  expect(lines).toEqual(["Envoy does not answer, so its service gets no requests through it", "Envoy answers again"]);
});
