import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { orThrow, utf8Decode, utf8Encode } from "#core/base";
import { type Command, restore } from "#core/fsm";
import {
  AclPolicy,
  AclRole,
  AdmissionPolicy,
  NodePool,
  QuotaLimit,
  QuotaResources,
  QuotaSpec,
  StoredAclToken,
  StoredAuthMethod,
} from "#core/model";
import { empty } from "#core/schema";
import { methodContext } from "#server/sign-in";
import { tokenContext } from "#server/tokens";
import { attachQuota, sampleNode } from "#test/models";
import { type RulesRegion, RulesWorld } from "./world.ts";

const policy = (name: string, rules = ""): Command => ({
  name: "aclPolicyPut",
  payload: empty(AclPolicy, { name, rules }),
});
const policiesOf = ({ store }: RulesRegion): string[] => [...store.policies.rows.values()].map(({ name }) => name);
const nodeIn = (nodePool: string): Command => ({
  name: "nodeRegister",
  payload: { node: sampleNode(1, { nodePool }), evaluations: null },
});

function start() {
  const world = new RulesWorld("eu", "us", "ap");
  const [eu, us, ap] = world.regions as [RulesRegion, RulesRegion, RulesRegion];
  const statuses = async (region: RulesRegion) =>
    Object.fromEntries(((await world.finish(region.rules.status())).regions ?? []).map((row) => [row.region, row]));
  return { world, time: world.time, eu, us, ap, statuses };
}

async function started() {
  const parts = start();
  parts.eu.write(policy("first"));
  await parts.time.pass(1000);
  return parts;
}

test("rules arrive without delay, with re-encrypted secrets and quotas that apply by region", async () => {
  const { world, time, eu, us } = await started();
  await us.createToken("own", { global: false });
  await eu.createToken("local", { global: false });
  await eu.createToken("global");
  const limit = (region: string, variablesMb: number) =>
    empty(QuotaLimit, { region, regionLimit: empty(QuotaResources, { storage: { variablesMb, hostVolumesMb: 0 } }) });
  eu.write({
    name: "quotaPut",
    payload: { spec: empty(QuotaSpec, { name: "team", limits: [limit("eu", 1), limit("us", 2)] }), region: "eu" },
  });
  eu.write(attachQuota("shop"));
  eu.write({ name: "admissionPolicyPut", payload: empty(AdmissionPolicy, { name: "rule" }) });
  await time.pass(0);
  expect([...us.store.tokens.rows.values()].map(({ accessorId }) => accessorId)).toEqual(["global", "own"]);
  const { encrypted } = us.store.tokens.withSecretHash("hash-global") ?? expect.unreachable();
  expect(utf8Decode(orThrow(await us.cipher.decrypt(encrypted, tokenContext("global"))))).toBe("secret-global");
  expect(Buffer.concat(us.entries).includes("secret-global")).toBe(false);
  expect(us.store.quotas.of("shop")?.variablesBytes().limit).toBe(2 * 1024 * 1024);
  expect(us.store.admissionPolicies.rows.size).toBe(1);
  expect([us.write(policy("own")).ok, (await us.createToken("other")).ok]).toEqual([false, false]);
  const [entries, messages] = [us.entries.length, world.sent.length];
  await time.pass(60_000);
  expect(us.entries.length).toBe(entries);
  expect(world.sent.length - messages).toBeLessThan(40);
});

test("the secret of an auth method is re-encrypted, and is copied even if nothing else has changed", async () => {
  const { time, eu, us } = await started();
  for (const secret of ["first-secret", "second-secret"]) {
    const encrypted = orThrow(await eu.cipher.encrypt(utf8Encode(secret), methodContext("sso")));
    // The hash of a method covers its encrypted secrets.
    const hash = createHash("sha256")
      .update(encrypted.data ?? "")
      .digest();
    orThrow(eu.write({ name: "authMethodPut", payload: empty(StoredAuthMethod, { name: "sso", hash, encrypted }) }));
    await time.pass(1000);
    const copied = us.store.signIn.methods.get("sso")?.encrypted ?? expect.unreachable();
    expect(copied.keyId).toBe("us");
    expect(utf8Decode(orThrow(await us.cipher.decrypt(copied, methodContext("sso"))))).toBe(secret);
    expect(Buffer.concat(us.entries).includes(secret)).toBe(false);
  }
  orThrow(eu.write({ name: "authMethodPut", payload: empty(StoredAuthMethod, { name: "sso" }) }));
  await time.pass(1000);
  expect(us.store.signIn.methods.get("sso")?.encrypted).toBeNull();
});

test("roles may swap their names while a region is away", async () => {
  const { world, time, eu, us } = await started();
  const put = (id: string, name: string) =>
    orThrow(
      eu.write({
        name: "rolePut",
        payload: empty(AclRole, { ...eu.store.roles.get(id), id, name, policies: [{ name: "first" }] }),
      }),
    );
  put("1", "a");
  put("2", "b");
  await time.pass(0);
  us.isCut = true;
  put("1", "c");
  put("2", "a");
  put("1", "b");
  await time.pass(20_000);
  world.heal(us);
  await time.pass(0);
  expect(["a", "b"].map((name) => us.store.roles.named(name)?.id)).toEqual(["2", "1"]);
});

test("messages and entries are bounded, and a change costs little even after a restart", async () => {
  const { world, time, eu, us } = start();
  for (let count = 0; count < 5000; count++) await eu.createToken(`token-${count}`);
  await time.pass(1000);
  expect(us.store.tokens.rows.size).toBe(5000);
  expect(
    Math.max(...world.sent.map(({ answerBytes }) => answerBytes), ...us.entries.map(({ length }) => length)),
  ).toBeLessThan(300_000);
  world.sent.length = 0;
  eu.restart();
  us.restart();
  await time.pass(0);
  eu.write({ name: "tokensDelete", payload: { accessorIds: ["token-7"] } });
  await time.pass(1000);
  expect(us.store.tokens.rows.size).toBe(4999);
  expect(world.sent.reduce((sum, { answerBytes }) => sum + answerBytes, 0)).toBeLessThan(5000);
});

test.each([0, 1, 2, 3, 4, 5, 6])(
  "a long transfer with a crash after entry %i never mixes old and new permissions",
  async (crashAt) => {
    const { world, time, eu, us } = await started();
    const [names, tokens] = [["a", "b", "c"], Array.from({ length: 300 }, (_, count) => `token-${count}`)];
    for (const name of names) eu.write(policy(name, "old"));
    for (const id of tokens) await eu.createToken(id, { name: "old" });
    await time.pass(0);
    us.isCut = true;
    for (const name of names) eu.write(policy(name, "new".padEnd(200_000)));
    for (const token of eu.store.tokens.rows.clone().values())
      eu.write({ name: "tokenUpdate", payload: { ...token, name: "new" } });
    await time.pass(20_000);
    const seen: string[] = [];
    us.afterEntry = () => {
      const versions = [
        ...names.map((name) => us.store.policies.get(name)?.rules.trim()),
        ...tokens.flatMap((id) => us.store.tokens.get(id)?.name ?? []),
      ];
      if (seen.push([...new Set(versions)].join()) === crashAt) us.restart();
    };
    world.heal(us);
    await time.pass(1000);
    expect(new Set(seen)).toEqual(new Set(["old", "new"]));
    expect(us.store.tokens.rows.size).toBe(300);
  },
);

test("regions follow an authority that restores a snapshot, or reuses indexes on an old disk", async () => {
  const { world, time, eu, us } = await started();
  const saved = eu.snapshot();
  eu.write(policy("lost"));
  await time.pass(0);
  us.isCut = true;
  eu.restart(orThrow(restore(saved)));
  await time.pass(0);
  for (const name of ["a", "b"]) eu.write(policy(name));
  await time.pass(20_000);
  world.heal(us);
  await time.pass(0);
  expect(policiesOf(us)).toEqual(["a", "b", "first"]);
  const restoreInEu = async () => {
    eu.write({ name: "restorePart", payload: { uploadId: "1", position: 0, data: Buffer.concat(saved) } });
    orThrow(eu.write({ name: "restoreFinish", payload: { uploadId: "1" } }));
    await time.pass(1000);
  };
  await restoreInEu();
  expect(policiesOf(us)).toEqual(["first"]);
  orThrow(await world.finish(us.rules.setAuthority("us", false)));
  us.write(policy("newer"));
  await restoreInEu();
  expect([eu.write(policy("refused")).ok, policiesOf(eu)]).toEqual([false, ["first", "newer"]]);
});

test("an authority that returns empty deletes nothing, and gets the rules back from another region", async () => {
  const { world, time, eu, us, ap, statuses } = await started();
  eu.wipe();
  await time.pass(60_000);
  expect([policiesOf(us), eu.write(policy("refused")).ok]).toEqual([["first"], false]);
  expect((await statuses(us))["us"]).toMatchObject({
    status: "stalled",
    problem: expect.stringContaining("lost its data"),
  });
  expect((await world.finish(ap.rules.setAuthority("us", false))).ok).toBe(false);
  orThrow(await world.finish(ap.rules.setAuthority("us", true)));
  await time.pass(1000);
  expect(policiesOf(eu)).toEqual(["first"]);
});

test("an empty authority that meets a new region first still deletes nothing elsewhere", async () => {
  const { world, time, eu, us, ap } = await started();
  us.isCut = true;
  for (const region of [eu, ap]) region.wipe();
  await time.pass(1000);
  world.heal(us);
  await time.pass(60_000);
  expect(policiesOf(us)).toEqual(["first"]);
  orThrow(await world.finish(us.rules.setAuthority("us", true)));
  await time.pass(1000);
  expect([eu, ap].map(policiesOf)).toEqual([["first"], ["first"]]);
});

test("the rules that a region had before it joined stay until an operator gives them up", async () => {
  const { world, time, eu, us, statuses } = start();
  us.wipe("us");
  us.write(policy("own"));
  eu.write(policy("first"));
  await time.pass(1000);
  expect((await statuses(eu))["us"]?.status).toBe("independent");
  us.restart();
  await time.pass(1000);
  expect([policiesOf(us), (await statuses(eu))["us"]?.problem]).toEqual([
    ["own"],
    expect.stringContaining('ACL policy "own"'),
  ]);
  expect(await world.finish(us.rules.setAuthority("eu", true))).toMatchObject({ value: { epoch: 1 } });
  await time.pass(5000);
  expect(policiesOf(us)).toEqual(["first"]);
});

test("a pool cannot be deleted while another region uses it, and outlives a deletion that the region has missed", async () => {
  const { world, time, eu, us } = await started();
  eu.write({ name: "nodePoolPut", payload: { pool: empty(NodePool, { name: "gpu" }) } });
  await time.pass(0);
  us.write(nodeIn("gpu"));
  expect(await world.finish(eu.rules.refuseDeletion("node pool", "gpu"))).toMatchObject({
    failure: { message: expect.stringContaining('node pool "gpu" has nodes in regions: [us]') },
  });
  eu.write({ name: "nodePoolDelete", payload: { name: "gpu", region: "eu" } });
  const pools = async () => {
    await time.pass(20_000);
    return [...us.store.nodePools.values()].map(({ name }) => name);
  };
  expect(await pools()).toEqual(["all", "default", "gpu"]);
  us.store.deleteNode(sampleNode(1).id);
  us.write(nodeIn("own"));
  expect(await pools()).toEqual(["all", "default", "own"]);
});

test("lookups of unknown tokens share one request, and a silent authority is awaited only once", async () => {
  const { world, time, eu, us } = await started();
  world.delayMs = 200;
  eu.write(policy("wakes-the-poll"));
  await time.pass(0);
  await eu.createToken("new");
  expect(us.store.tokens.get("new")).toBeUndefined();
  const found = await world.finish(
    Promise.all(Array.from({ length: 1000 }, () => us.rules.catchUp().then(() => us.store.tokens.get("new")))),
  );
  expect(found).not.toContain(undefined);
  expect(world.sent.filter(({ name }) => name === "rules.head")).toHaveLength(1);
  world.delayMs = 60_000;
  const startMs = time.nowMs();
  await world.finish(us.rules.catchUp());
  await us.rules.catchUp();
  expect(time.nowMs() - startMs).toBeLessThan(1200);
});

test("the status shows the lag of a region that is away", async () => {
  const { time, eu, us, ap, statuses } = await started();
  us.isCut = true;
  for (const name of ["a", "b"]) eu.write(policy(name));
  await time.pass(30_000);
  expect(await statuses(ap)).toMatchObject({
    eu: { status: "authority" },
    ap: { status: "current", pendingChanges: 0 },
    us: { status: "unreachable", pendingChanges: 2, lagNs: 30e9 },
  });
});

const crashes = ["eu", "us", "ap"].flatMap((name) => [1, 2, 3, 4, 5].map((step) => [name, step] as const));

test.each(crashes)("a handover loses no write and has one authority if %s crashes at step %i", async (victim, step) => {
  const { world, time, eu, us, ap } = await started();
  world.delayMs = 30;
  const acknowledged = ["first"];
  let [steps, mostHolders] = [0, 0];
  for (const region of world.regions)
    region.afterEntry = ({ name }) => {
      mostHolders = Math.max(
        mostHolders,
        world.regions.filter(({ store }) => store.sharing.row?.role === "holder").length,
      );
      const isStep = name === "authorityChange" || (name === "rulesCopy" && steps > 0);
      if (isStep && ++steps === step) world.regions.find((each) => each.name === victim)?.restart();
    };
  void ap.rules.setAuthority("us", false);
  for (let count = 100; count < 200; count++) {
    for (const region of [eu, us])
      if (region.write(policy(`${region.name}${count}`)).ok) acknowledged.push(`${region.name}${count}`);
    await time.pass(20);
  }
  await time.pass(30_000);
  expect([mostHolders, us.write(policy("last")).ok, steps >= step]).toEqual([1, true, true]);
  await time.pass(1000);
  for (const region of world.regions) expect(policiesOf(region)).toEqual([...acknowledged, "last"].sort());
});

test("a lost authority is replaced only by force, and steps down when it returns", async () => {
  const { world, time, eu, us, ap } = await started();
  eu.isCut = true;
  expect((await world.finish(eu.rules.setAuthority("us", false))).ok).toBe(false);
  expect((await world.finish(us.rules.setAuthority("us", false))).ok).toBe(false);
  expect(await world.finish(us.rules.setAuthority("us", true))).toMatchObject({
    value: { authoritativeRegion: "us", epoch: 2 },
  });
  orThrow(us.write(policy("kept")));
  orThrow(eu.write(policy("lost")));
  world.heal(eu);
  await time.pass(1000);
  expect(eu.write(policy("refused")).ok).toBe(false);
  for (const region of [eu, us, ap]) expect(policiesOf(region)).toEqual(["first", "kept"]);
});

test("the others follow a region that takes the authority by force before it has ever reached the holder", async () => {
  const { world, eu, us } = start();
  eu.isCut = true;
  await world.time.pass(1000);
  expect((await world.finish(us.rules.setAuthority("us", true))).ok).toBe(true);
  world.heal(eu);
  await world.time.pass(1000);
  expect(world.regions.map(({ rules }) => rules.authority.authoritativeRegion)).toEqual(["us", "us", "us"]);
});

test.each(["eu", "us", "ap"] as const)(
  "forcing the first authority through %s replaces a region that was forced without having reached it",
  async (through) => {
    const regions = start();
    const { world, eu, ap } = regions;
    orThrow(eu.write(policy("first")));
    ap.isCut = true;
    await world.time.pass(1000);
    expect((await world.finish(ap.rules.setAuthority("ap", true))).ok).toBe(true);
    world.heal(ap);
    await world.time.pass(1000);
    expect(world.regions.map(({ rules }) => rules.authority.authoritativeRegion)).toEqual(["eu", "eu", "ap"]);
    expect((await world.finish(regions[through].rules.setAuthority("eu", true))).ok).toBe(true);
    await world.time.pass(60_000);
    for (const region of world.regions) {
      expect(region.rules.authority.authoritativeRegion).toBe("eu");
      expect(policiesOf(region)).toEqual(["first"]);
    }
  },
);

test("an authority that has lost its data cannot be bootstrapped, even before it has learnt of the loss", async () => {
  const { world, time, eu } = await started();
  eu.isCut = true;
  eu.wipe();
  await time.pass(1000);
  expect(await world.finish(eu.rules.refuseBootstrap(["us"]))).toHaveProperty("failure.code", "unavailable");
  eu.isCut = false;
  expect(eu.store.sharing.row).toBeUndefined();
  const encrypted = orThrow(await eu.cipher.encrypt(utf8Encode("secret"), tokenContext("stranger")));
  const token = empty(StoredAclToken, { accessorId: "stranger", type: "management", global: true, encrypted });
  const bootstrap = async () =>
    (await eu.rules.refuseBootstrap([])) ?? eu.write({ name: "aclBootstrap", payload: { token, resetIndex: 0 } });
  expect(await world.finish(bootstrap())).toHaveProperty("failure.message", expect.stringContaining("newest rules"));
});

test("the first bootstrap of a federation may come through any region", async () => {
  const { world, eu } = start();
  expect(await world.finish(eu.rules.refuseBootstrap(["us"]))).toBeUndefined();
});
