import fc from "fast-check";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Credentials, withToken } from "./api.ts";
import { words } from "./grants.ts";
import { clientNodeId, createVolume, quota, runWeb } from "./objects.ts";
import { Region } from "./region.ts";

const POLICIES = Number(process.env["DROVER_POLICIES"] ?? 100);
const SEED = Number(process.env["DROVER_SEED"] ?? 1);
const NAMESPACES = ["default", "team", "team-a"];
const VARIABLES = ["app", "app/db", "other/db"];

type Item = Readonly<Record<"ID" | "Name" | "Path", string> & { Namespace?: string; Target?: Item }>;

/** Each kind has the path of a list, and the path at which one item is read. `NS` stands for a namespace or for `*`. */
const kinds: [list: string, single: (item: Item) => string][] = [
  ["jobs?namespace=NS", ({ ID }) => `job/${ID}`],
  ["jobs/statuses?namespace=NS", ({ ID }) => `job/${ID}`],
  ["allocations?namespace=NS", ({ ID }) => `allocation/${ID}`],
  ["evaluations?namespace=NS&job=placed", ({ ID }) => `evaluation/${ID}`],
  ["deployments?namespace=NS", ({ ID }) => `deployment/${ID}`],
  ["scaling/policies?namespace=NS", ({ ID }) => `scaling/policy/${ID}`],
  ["services?namespace=NS", () => "service/shop"],
  ["volumes?type=host&namespace=NS", ({ ID }) => `volume/host/${ID}`],
  ["vars?namespace=NS", ({ Path }) => `var/${Path}`],
  ["namespaces", ({ Name }) => `namespace/${Name}`],
  ["node/pools", ({ Name }) => `node/pool/${Name}`],
  ["quotas", ({ Name }) => `quota/${Name}`],
];

const oneOf = (text: string) => fc.constantFrom(...words(text));
const several = (part: fc.Arbitrary<string>, maxLength: number) =>
  fc.array(part, { minLength: 1, maxLength }).map((parts) => parts.join("\n"));
const capabilities = (text: string) =>
  several(oneOf(text), 3).map((names) => `capabilities = ${JSON.stringify(names.split(/[\n,]/))}`);
const level = (text: string) => oneOf(text).map((name) => `policy = "${name}"`);
const block = (name: string, labels: string, ...bodies: fc.Arbitrary<string>[]) =>
  fc.tuple(oneOf(labels), fc.oneof(...bodies)).map(([label, body]) => `${name} "${label}" {\n${body}\n}`);

// Some capabilities deliberately allow listing objects without reading them, or the reverse, which would break the
// property under test. So they are granted only in pairs here, and `policy = "scale"` is left out. matrix.test.ts tries
// each of them alone.
const pathRules = several(
  block("path", "* app app* app/* app/db */db other/*", capabilities("read read,list write destroy deny")),
  3,
);
const namespaceRule = block(
  "namespace",
  "* default team team-a team* team-* *-a t*m *a* missing",
  level("read write deny"),
  capabilities(`list-jobs,read-job list-scaling-policies,read-scaling-policy host-volume-read host-volume-write
    host-volume-delete submit-job read-logs read-job-scaling deny`),
  pathRules.map((rules) => `variables {\n${rules}\n}`),
);
const poolRule = block(
  "node_pool",
  "* default all gpu gpu-* *u*",
  level("read write deny"),
  capabilities("read write delete deny"),
);
const quotaRule = fc.constantFrom("", "", 'quota { policy = "read" }', 'quota { policy = "deny" }');
const policies = fc.tuple(several(namespaceRule, 5), several(poolRule, 2), quotaRule).map((parts) => parts.join("\n"));

const region = await Region.create();
/** For each kind, the paths of all its objects. */
let everything: string[][];

async function fill(namespace: string): Promise<void> {
  await region.put("/v1/quota", quota(namespace));
  await region.put("/v1/namespace", { Name: namespace, Quota: namespace });
  for (const path of VARIABLES) await region.put(`/v1/var/${path}?namespace=${namespace}`, { Items: { key: "value" } });
  await createVolume(region, namespace, namespace);
  await runWeb(region, namespace, namespace);
  await region.place("placed", { group: { Update: { MaxParallel: 1, ProgressDeadline: 86_400e9 } } }, namespace);
}

/** Returns, for each kind, the paths of the objects that its list shows. */
function listed(namespace: string, credentials: Credentials): Promise<string[][]> {
  return Promise.all(
    kinds.map(async ([list, single]) => {
      const { status, text } = await region.server.get(`/v1/${list.replace("NS", namespace)}`, credentials);
      const items = status === 403 ? [] : (JSON.parse(text) as Item[]);
      return items
        .map(
          (item) => `/v1/${single(item)}${list.includes("NS") ? `?namespace=${(item.Target ?? item).Namespace}` : ""}`,
        )
        .toSorted();
    }),
  );
}

async function readable(paths: readonly string[], credentials: Credentials): Promise<Set<string>> {
  const answers = await Promise.all(paths.map((path) => region.server.get(path, credentials)));
  expect(answers.filter(({ status }) => ![200, 403, 404].includes(status))).toEqual([]);
  return new Set(paths.filter((_, at) => answers[at]?.status === 200));
}

beforeAll(async () => {
  await region.start(true);
  await clientNodeId(region);
  for (const Name of ["gpu", "gpu-large"]) await region.put("/v1/node/pools", { Name });
  await Promise.all(NAMESPACES.map(fill));
  everything = await listed("*", withToken(region.managementToken));
});
afterAll(() => region.stop());

test(`for ${POLICIES} random policies, lists contain exactly what single reads allow`, {
  timeout: POLICIES * 2000,
}, async () => {
  // The token stays the same, so the test fails if permissions from an earlier policy remain in a cache.
  const credentials = withToken((await region.token([], { Policies: ["random"] })).SecretID);
  const paths = [...new Set(everything.flat())];
  const neverPartial = new Set(everything);
  const property = fc.asyncProperty(
    policies,
    fc.constantFrom("*", "*", "*", ...NAMESPACES),
    async (rules, namespace) => {
      await region.policy(rules, {}, "random");
      const allowed = await readable(paths, credentials);
      const isAsked = (path: string) => namespace === "*" || !path.includes("?") || path.endsWith(`=${namespace}`);
      const expected = everything.map((all) => all.filter((path) => allowed.has(path) && isAsked(path)));
      expect(await listed(namespace, credentials)).toEqual(expected);
      for (const all of everything)
        if (new Set(all.map((path) => allowed.has(path))).size === 2) neverPartial.delete(all);
    },
  );
  await fc.assert(property, { seed: SEED, numRuns: POLICIES, unbiased: true });
  expect([...neverPartial], "every list was filtered by some policy").toEqual([]);
});

test("a hidden object gets the same answer as a missing one", async () => {
  const credentials = withToken((await region.token(['namespace "default" { policy = "write" }'])).SecretID);
  const answer = async (path: string) =>
    JSON.stringify(await region.server.get(path, credentials)).replace(/[\da-f-]{36}/g, "ID");
  const hidden = everything.flat().filter((path) => path.endsWith("=team"));
  const byId = hidden.filter((path) => /[\da-f]{12}\?/.test(path)).map((path) => path.replace("=team", "=default"));
  expect(byId).not.toEqual([]);
  for (const path of [...hidden, ...byId])
    expect.soft(await answer(path), path).toBe(await answer(path.replace(/\w{1,12}\?/, "000000000000?")));
});
