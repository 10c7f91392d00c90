import { expect, test } from "vitest";
import { Namespace } from "#core/model";
import { empty } from "#core/schema";
import { applyAll, regionBook, sampleJob, sampleNode } from "#test/models";

const web = empty(Namespace, { name: "web", description: "public sites" });

test("a namespace is created, changed and deleted, and a replay of the log gives the same result", () => {
  const book = regionBook();
  const { index } = book.apply({ name: "namespacePut", payload: { namespace: web } }).changes;
  book.apply({ name: "namespacePut", payload: { namespace: { ...web, description: "all sites" } } });
  const changed = { ...web, description: "all sites", createIndex: index, modifyIndex: index + 1 };
  expect(book.store.namespaces.get("web")).toEqual(changed);
  expect([...applyAll(book.entries).namespaces.values()]).toEqual([changed]);
  expect(book.apply({ name: "namespaceDelete", payload: { name: "web", region: "global" } }).outcome.ok).toBe(true);
  expect(book.store.namespaces.get("web")).toBeUndefined();
});

test("a namespace cannot be deleted while its jobs run", () => {
  const job = sampleJob({ namespace: "web", status: "running" });
  const book = regionBook([sampleNode(1)]);
  book.apply({ name: "namespacePut", payload: { namespace: web } });
  book.register(job);
  book.run({ namespace: "web" });
  const deleted = book.apply({ name: "namespaceDelete", payload: { name: "web", region: "global" } });
  expect(deleted.outcome).toMatchObject({
    failure: {
      message:
        '2 errors occurred:\n\t* namespace "web" has non-terminal jobs in regions: [global]\n' +
        '\t* namespace "web" has non-terminal allocations in regions: [global]\n\n',
    },
  });
});

test.each([
  [{ name: "a b" }, "Must match regex"],
  [{ description: "d".repeat(257) }, "description longer than 256"],
  [{ quota: "small" }, 'namespace "web" using non-existent quota "small"'],
])("the entry for namespace %j is refused", (change, message) => {
  const book = regionBook();
  const { outcome } = book.apply({ name: "namespacePut", payload: { namespace: { ...web, ...change } } });
  expect(outcome).toMatchObject({ ok: false, failure: { message: expect.stringContaining(message) } });
  expect(book.store.namespaces.size).toBe(0);
});

test.each([
  ["namespace", { namespace: "web" }],
  ["node pool", { nodePool: "web" }],
])("a job is refused if its %s was deleted after the request was checked", (what, place) => {
  const book = regionBook();
  const job = sampleJob(place);
  const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
  const payload = { ...options, job, submission: null, evaluation: null, trackedVersions: 6 };
  const { outcome } = book.apply({ name: "jobRegister", payload });
  expect(outcome).toMatchObject({ failure: { message: `job is in nonexistent ${what} "web"` } });
  expect(book.store.job(job.namespace, job.id)).toBeUndefined();
});
