import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { ok, orThrow, type Result } from "#core/base";
import { persist, restore, stateHash } from "#core/fsm";
import { AclPolicy, AclRole, AclToken, type StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import { FileWrapper, Keyring } from "#server/keyring";
import { ManualTime, MemoryLogger } from "#test/clients";
import { ManualLeader } from "#test/models";
import { until } from "#test/support";
import { hashSecret, Tokens } from "./mod.ts";

const HOUR_MS = 3_600_000;
const secretOf = ({ secretId }: AclToken): string => secretId.reveal("wire");
const problem = (result: Result<unknown>): string => (result.ok ? "" : result.failure.message);

/** A real state machine and keyring, whose clock and timers the test moves. */
class Region {
  readonly server = new ManualLeader();
  readonly store = this.server.store;
  readonly timers = new ManualTime();
  readonly keyring: Keyring;
  readonly tokens: Tokens;
  resetIndex = 0;

  constructor() {
    const folder = mkdtempSync(join(tmpdir(), "drover-tokens-"));
    const { clock, random } = this.server;
    const ports = {
      store: () => this.store,
      propose: this.server.propose.bind(this.server),
      clock,
      random,
      timers: this.timers,
      logger: new MemoryLogger(),
    };
    const rules = { intervalMs: HOUR_MS, garbageAgeMs: HOUR_MS, rotationAgeMs: 720 * HOUR_MS };
    this.keyring = new Keyring({ ...ports, wrapper: new FileWrapper(folder) }, rules);
    this.tokens = new Tokens(
      {
        ...ports,
        cipher: this.keyring,
        diskRefusal: () => undefined,
        resetIndex: () => Promise.resolve(ok(this.resetIndex)),
      },
      { ttl: { minMs: 60_000, maxMs: 24 * HOUR_MS }, garbageAgeMs: HOUR_MS },
    );
    this.keyring.addUser(this.tokens);
    this.keyring.lead(true);
    onTestFinished(() => this.keyring.maintain().then(() => rmSync(folder, { recursive: true })));
  }

  async create(fields: Partial<AclToken> = {}): Promise<AclToken> {
    return orThrow(await this.tokens.create(empty(AclToken, { type: "client", policies: ["reader"], ...fields })));
  }

  find(token: AclToken): StoredAclToken | undefined {
    return this.store.tokens.withSecretHash(hashSecret(secretOf(token)));
  }

  async oneTime({ accessorId }: AclToken): Promise<string> {
    return orThrow(await this.tokens.createOneTime(accessorId)).oneTimeSecretId.reveal("wire");
  }

  async policy(name: string, jobId = "other", namespace = "default"): Promise<void> {
    orThrow(
      await this.tokens.policies.put(empty(AclPolicy, { name, jobAcl: { namespace, jobId, group: "", task: "" } })),
    );
  }

  async role(name: string, id = ""): Promise<AclRole> {
    await this.policy("reader");
    return orThrow(await this.tokens.policies.putRole(empty(AclRole, { id, name, policies: [{ name: "reader" }] })));
  }
}

describe("the bootstrap", () => {
  test("succeeds for only one of several callers, and stays done when its token is deleted", async () => {
    const { tokens, store } = new Region();
    const winners = (await Promise.all([1, 2, 3].map(() => tokens.bootstrap("")))).filter((each) => each.ok);
    expect(winners).toHaveLength(1);
    const { index } = orThrow(await tokens.delete(winners[0]!.value.accessorId));
    expect(problem(await tokens.bootstrap(""))).toContain("already done");
    expect(store.lastIndex).toBe(index);
  });

  test("replaces the old token if it is repeated with the same secret", async () => {
    const region = new Region();
    const first = orThrow(await region.tokens.bootstrap(""));
    region.resetIndex = first.createIndex;
    const second = orThrow(await region.tokens.bootstrap(secretOf(first)));
    expect(region.store.tokens.rows.size).toBe(1);
    expect(region.find(first)?.accessorId).toBe(second.accessorId);
  });
});

describe("a token", () => {
  test("keeps its secret and its expiration when it is updated", async () => {
    const region = new Region();
    const token = await region.create({ expirationTtl: "1h" });
    const updated = orThrow(
      await region.tokens.update({ ...token, name: "new", expirationTtl: "", expirationTimeMs: null }),
    );
    expect(secretOf(updated)).toBe(secretOf(token));
    expect(region.find(token)).toMatchObject({ name: "new", expirationTimeMs: token.createTimeMs + HOUR_MS });
    for (const change of [{ expirationTtl: "2h" }, { expirationTimeMs: 1 }, { global: true }])
      expect(problem(await region.tokens.update({ ...token, ...change }))).toMatch(/cannot (update|toggle)/);
  });

  test.each([{ expirationTtl: "-1h" }, { expirationTtl: "soon" }, { expirationTtl: 1e300 }, { expirationTimeMs: -1 }])(
    "is refused with %o",
    async (fields) => {
      await expect(new Region().create(fields)).rejects.toThrow("expiration");
    },
  );

  test("is removed an hour after it has expired", async () => {
    const region = new Region();
    for (let count = 0; count < 300; count++) await region.create({ expirationTtl: "1m" });
    const kept = [await region.create({ expirationTtl: "90m" }), await region.create()];
    region.server.clock.adjust(2 * HOUR_MS);
    region.tokens.collector.lead(true);
    await region.timers.pass(60_000);
    await until("the old tokens are gone", () => region.store.tokens.rows.size <= 2);
    expect(kept.map((token) => region.find(token))).not.toContain(undefined);
  });

  test("keeps a role that is renamed, and does not get a new role with the name of a deleted one", async () => {
    const region = new Region();
    const { id } = await region.role("old");
    const token = region.find(await region.create({ roles: [{ id: "", name: "old" }] }))!;
    await region.role("new", id);
    expect((await region.tokens.show(token)).roles).toEqual([{ id, name: "new" }]);
    expect(region.store.roles.named("old")).toBeUndefined();
    await region.tokens.policies.deleteRole(id);
    await region.role("new");
    expect((await region.tokens.show(token)).roles).toEqual([]);
  });

  test("keeps its root key from being removed until a full rotation has re-encrypted its secret", async () => {
    const region = new Region();
    const { keyring } = region;
    const token = await region.create();
    const { keyId } = region.find(token)!.encrypted;
    await keyring.rotate({});
    expect(problem(await keyring.remove(keyId, false))).toContain("in use");
    await keyring.rotate({ isFull: true });
    await keyring.maintain();
    orThrow(await keyring.remove(keyId, false));
    const shown = await region.tokens.show(region.find(token)!);
    expect([secretOf(shown), shown.modifyIndex]).toEqual([secretOf(token), token.modifyIndex]);
  });

  test("can still be found and changed after its root key was removed by force", async () => {
    const region = new Region();
    const token = await region.create();
    await region.keyring.rotate({});
    orThrow(await region.keyring.remove(region.find(token)!.encrypted.keyId, true));
    expect(secretOf(orThrow(await region.tokens.update({ ...token, name: "new" })))).toBe("");
    expect(region.find(token)?.name).toBe("new");
  });
});

describe("a one-time token", () => {
  test("is exchanged for only one of several callers", async () => {
    const region = new Region();
    const token = await region.create();
    const secret = await region.oneTime(token);
    const results = await Promise.all([1, 2, 3].map(() => region.tokens.exchange(secret)));
    expect(results.flatMap((each) => (each.ok ? secretOf(each.value.token) : []))).toEqual([secretOf(token)]);
  });

  test.each<[string, string, (region: Region, token: AclToken) => unknown]>([
    ["ten minutes have passed", "", ({ server }) => server.clock.adjust(600_000)],
    ["its token has expired", "1m", ({ server }) => server.clock.adjust(60_000)],
    ["its token is deleted", "", ({ tokens }, token) => tokens.delete(token.accessorId)],
    [
      "eight newer ones exist",
      "",
      (region, token) => Promise.all(Array.from({ length: 8 }, () => region.oneTime(token))),
    ],
  ])("is refused when %s", async (_, expirationTtl, act) => {
    const region = new Region();
    const token = await region.create({ expirationTtl });
    const secret = await region.oneTime(token);
    await act(region, token);
    expect(problem(await region.tokens.exchange(secret))).toBe("Permission denied");
  });
});

test("a job gets the policies of its namespace and of exactly its id (CVE-2025-4922)", async () => {
  const region = new Region();
  for (const jobId of ["", "we", "web", "web-admin"]) await region.policy(`for-${jobId}`, jobId);
  await region.policy("moved", "web");
  await region.policy("moved", "web", "default2");
  expect(region.store.policies.ofJob("default", "web").map(({ name }) => name)).toEqual(["for-", "for-web"]);
});

test("a snapshot restores all lookups without containing a secret", async () => {
  const region = new Region();
  const token = orThrow(await region.tokens.bootstrap(""));
  const [role, oneTime] = [await region.role("auditor"), await region.oneTime(token)];
  using snapshot = persist(region.store);
  const bytes = Buffer.concat([...snapshot]);
  expect([token.accessorId, secretOf(token), oneTime].map((text) => bytes.includes(text))).toEqual([
    true,
    false,
    false,
  ]);
  const restored = orThrow(restore([bytes]));
  expect(stateHash(restored)).toEqual(stateHash(region.store));
  expect(restored.tableIndex("acl_token_bootstrap")).toBe(token.createIndex);
  expect(restored.tokens.withSecretHash(hashSecret(secretOf(token)))?.accessorId).toBe(token.accessorId);
  expect(restored.tokens.oneTimeSecret(hashSecret(oneTime))?.accessorId).toBe(token.accessorId);
  expect(restored.roles.named("auditor")?.id).toBe(role.id);
});
