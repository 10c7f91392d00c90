import { expect, onTestFinished, test, vi } from "vitest";
import { orThrow } from "#core/base";
import type { Command } from "#core/fsm";
import { NativeRegion } from "#test/models";

const LARGE = `(?:${"|".repeat(24)}){1000}`;
const tooLarge = { failure: { message: expect.stringContaining("too large together") } };

function change(source: string, count: number, PathRegex = LARGE) {
  const json = JSON.stringify({
    Permissions: Array.from({ length: count }, () => ({ Action: "allow", HTTP: { PathRegex } })),
  });
  return { namespace: "default", source, destination: "api", json, mayReplace: false };
}

async function httpRegion() {
  const region = new NativeRegion();
  onTestFinished(() => region[Symbol.dispose]());
  const { mesh, book } = region;
  const put = (entry: object) => mesh.putEntry("default", JSON.stringify({ Name: "api", ...entry }), null);
  orThrow(await put({ Kind: "service-defaults", Protocol: "http" }));
  return { mesh, put, apply: (command: Command) => book.apply(command).outcome };
}

test("invalid and costly patterns are refused before they reach the log", async () => {
  const { mesh, put } = await httpRegion();
  const { index } = orThrow(await mesh.changeIntention(change("a", 3)));
  expect(await mesh.changeIntention(change("b", 3))).toMatchObject(tooLarge);
  expect((await mesh.changeIntention(change("b", 1, "("))).ok).toBe(false);
  const Routes = Array.from({ length: 5 }, () => ({ Match: { HTTP: { QueryParam: [{ Name: "a", Regex: LARGE }] } } }));
  expect(await put({ Kind: "service-router", Routes })).toMatchObject(tooLarge);
  const Subsets = Array.from("abcde", (name) => ({ [name]: { Filter: `Service.Meta.a matches "${LARGE}"` } }));
  expect(await put({ Kind: "service-resolver", Subsets })).toMatchObject(tooLarge);
  expect(orThrow(await mesh.changeIntention(change("b", 1, "/a.*"))).index).toBe(index + 1);
});

test("patterns in the log keep their effect, are cheap to apply, and do not prevent a denial", async () => {
  const { mesh, apply } = await httpRegion();
  const before = process.cpuUsage();
  expect(apply({ name: "meshIntentionChange", payload: change("a", 300) }).ok).toBe(true);
  expect(process.cpuUsage(before).user).toBeLessThan(500_000);
  expect(apply({ name: "meshIntentionChange", payload: change("b", 1, LARGE + LARGE) }).ok).toBe(false);
  expect((await mesh.changeIntention({ ...change("b", 0), json: '{"Action":"deny"}' })).ok).toBe(true);
});

test("a namespace with many changes has only one in the log at a time, and the others do not wait for them", async () => {
  const region = new NativeRegion();
  onTestFinished(() => region[Symbol.dispose]());
  const entry = JSON.stringify({ Kind: "service-defaults", Name: "api" });
  const apply = vi.spyOn(region.book.machine, "apply");
  const flood = Array.from({ length: 100 }, () => region.mesh.putEntry("default", entry, null));
  await region.mesh.putEntry("shop", entry, null);
  expect(apply.mock.calls.length).toBeLessThan(5);
  expect((await Promise.all(flood)).filter(({ ok }) => ok)).toHaveLength(64);
});
