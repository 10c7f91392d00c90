import { expect, test } from "vitest";
import { endpoints } from "#core/api";
import { err, ok, Prng } from "#core/base";
import { MESH_SUBJECTS_MAX, MESH_WATCH_BYTES_MAX } from "#core/model";
import { ManualTime } from "#test/clients";
import { Feed } from "./feed.ts";

/** Answers like a server, but only with the first version of each subject. */
function post(_path: string, body: string) {
  const { Subjects: subjects } = JSON.parse(body) as { Subjects: { Version?: string }[] };
  if (subjects.length > MESH_SUBJECTS_MAX || Buffer.byteLength(body) > endpoints["mesh.watch"].bodyBytesMax)
    return Promise.resolve(err("too_large", "the request is too large"));
  const news = subjects.flatMap((each, at) => (each.Version ? [] : [{ Position: at, Version: "1", Value: "known" }]));
  return Promise.resolve(ok(JSON.stringify(news)));
}

test.each([
  ["many", Array.from({ length: MESH_SUBJECTS_MAX + 1 }, (_, at) => `s${at}`)],
  ["long", ["a", "b", "c"].map((letter) => letter.repeat(MESH_WATCH_BYTES_MAX / 3))],
])("a namespace with too %s subjects does not cut off the proxies of another", async (_, names) => {
  const time = new ManualTime();
  const feed = new Feed({ post, region: "global", clock: time, timers: time, random: new Prng(1) });
  const follow = (name: string, namespace: string) =>
    feed.follow({ topic: "chain", namespace: "shop", name, detail: "" }, namespace, () => undefined);
  const greedy = names.map((name) => follow(name, "greedy"));
  using modest = follow("api", "shop");
  await time.pass(1);
  expect([modest.value(), modest.problem()]).toEqual(["known", undefined]);
  using last = greedy.pop()!;
  expect(last.problem()?.message).toContain("more data than one node can follow");
  for (const each of greedy) each[Symbol.dispose]();
  await time.pass(100);
  expect([last.value(), last.problem()]).toEqual(["known", undefined]);
});
