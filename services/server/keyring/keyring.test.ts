import { createHmac } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createLocalJWKSet, decodeJwt, jwtVerify } from "jose";
import { describe, expect, onTestFinished, test } from "vitest";
import { err, ok, orThrow, type Result, Secret } from "#core/base";
import { encodeCommand, persist, restore } from "#core/fsm";
import { AllocationReport, Namespace, type Node, WorkloadIdentity } from "#core/model";
import { empty } from "#core/schema";
import { readAllocation } from "#core/store";
import { ManualTime, MemoryLogger } from "#test/clients";
import { ManualLeader, sampleEvaluation, sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { until } from "#test/support";
import { FileWrapper, Identities, Keyring, publicKeys } from "./mod.ts";

const HOUR_MS = 3_600_000;
const secret = Buffer.from("a password");
const problem = (result: Result<unknown>): string =>
  result.ok ? "" : `${result.failure.message}; ${result.failure.hint}`;

/** A real state machine, scheduler and keystore. The test moves the wall clock and starts the rounds of upkeep. */
class Region {
  readonly server = new ManualLeader();
  readonly store = this.server.store;
  readonly logger = new MemoryLogger();
  readonly folder = mkdtempSync(join(tmpdir(), "drover-keyring-"));
  readonly #ports = {
    store: () => this.store,
    propose: this.server.propose.bind(this.server),
    identify: this.server.nodes.identify.bind(this.server.nodes),
    wrapper: new FileWrapper(this.folder),
    clock: this.server.clock,
    timers: new ManualTime(),
    random: this.server.random,
    logger: this.logger,
  };
  keyring = this.open();

  constructor() {
    this.server.leader.lead(true);
    onTestFinished(async () => {
      await this.keyring.maintain();
      rmSync(this.folder, { recursive: true });
    });
  }

  /** Returns a keyring with nothing in memory, as after a restart. */
  open(): Keyring {
    const keyring = new Keyring(this.#ports, {
      intervalMs: HOUR_MS,
      garbageAgeMs: HOUR_MS,
      rotationAgeMs: 720 * HOUR_MS,
    });
    keyring.lead(true);
    return keyring;
  }

  identities(enforcement = "strict"): Identities {
    const introduction = { enforcement, defaultTtlMs: 1000, maxTtlMs: HOUR_MS };
    return new Identities(
      { ...this.#ports, keys: this.keyring.keys },
      { region: "global", issuer: undefined, introduction },
    );
  }

  get keyFile(): string {
    return join(this.folder, readdirSync(this.folder)[0] as string);
  }

  async statesAfter(hours: number): Promise<string[]> {
    this.server.clock.adjust(hours * HOUR_MS);
    await this.keyring.maintain();
    return this.store.rootKeys.all.map(({ state }) => state);
  }

  /** Places one allocation on node 1. */
  async place(): Promise<void> {
    await this.keyring.maintain();
    await this.server.nodes.register(sampleNode(1));
    await this.server.nodes.heartbeat(sampleNode(1).id, "s", "ready");
    const identities = [
      empty(WorkloadIdentity, { name: "lasting", env: true, extraClaims: ["tier", "invented"] }),
      empty(WorkloadIdentity, { name: "expiring", file: true, ttlNs: 100 * HOUR_MS * 1e6 }),
      empty(WorkloadIdentity, { name: "hidden" }),
    ];
    const job = sampleJob({ taskGroups: [sampleGroup({ name: "a:b", tasks: [sampleTask({ identities })] })] });
    const options = { enforceIndex: false, jobModifyIndex: 0, preserveCounts: false, preserveResources: false };
    await this.server.propose({
      name: "jobRegister",
      payload: { ...options, job, submission: null, evaluation: sampleEvaluation(), trackedVersions: 6 },
    });
    await until("the allocation is placed", () => this.store.allocations.size === 1);
  }

  async finish(): Promise<void> {
    const reports = [empty(AllocationReport, { id: this.store.allocations.idAt(0), clientStatus: "complete" })];
    this.server.leader.lead(false);
    await this.server.propose({
      name: "nodeReports",
      payload: { nodes: [{ nodeId: sampleNode(1).id, reports }], evaluations: [] },
    });
  }

  sign(name: string, { id, secretId }: Node = sampleNode(1)): Promise<Result<string>> {
    const workload = { allocId: this.store.allocations.idAt(0), task: "main", name };
    return this.identities().sign({ credentials: { nodeId: id, secretId }, workload });
  }

  /** Returns the id of the key that verifies a token. */
  async verify(token: Result<string>): Promise<string | undefined> {
    const keys = createLocalJWKSet({ keys: publicKeys(this.store.rootKeys.all) });
    return (await jwtVerify(orThrow(token), keys, { currentDate: new Date(this.server.clock.nowMs()) })).protectedHeader
      .kid;
  }
}

describe("root keys", () => {
  test("need no RSA key to encrypt, and detect data that was changed or has another context", async () => {
    const region = new Region();
    const { keyring, store } = region;
    const encrypted = orThrow(await keyring.encrypt(secret, "here"));
    expect(await keyring.decrypt(encrypted, "here")).toEqual(ok(secret));
    expect(problem(await keyring.decrypt(encrypted, "there"))).toContain("is damaged");
    for (const data of [encrypted.data.subarray(1), new Uint8Array(0)])
      expect(problem(await keyring.decrypt({ ...encrypted, data }, "here"))).toContain("is damaged");
    expect(store.rootKeys.all).toMatchObject([{ state: "active", signer: null }]);
    expect(statSync(region.keyFile).mode & 0o777).toBe(0o600);
  });

  test("rotate automatically, and reach the log and snapshots only in encrypted form", async () => {
    const region = new Region();
    await region.keyring.maintain();
    expect(await region.statesAfter(359)).toEqual(["active"]);
    expect(await region.statesAfter(1)).toEqual(["active", "prepublished"]);
    expect(await region.statesAfter(359)).toEqual(["active", "prepublished"]);
    expect(await region.statesAfter(1)).toEqual(["inactive", "active"]);
    expect(await region.statesAfter(1)).toEqual(["active"]);

    const { keys } = region.keyring;
    const key = orThrow(await keys.active());
    const privateKey = orThrow(await keys.material.privateKey(key, orThrow(await keys.signerOf(key))));
    using state = persist(region.store);
    const snapshot = [...state];
    const log = region.server.commands.map((command) => encodeCommand(command, { timeMs: 0, seed: 0, requestId: "" }));
    const stored = Buffer.concat([...snapshot, ...log]);
    expect(stored.includes(Buffer.from(key.dataKey.data))).toBe(true);
    expect(stored.includes(Buffer.from(orThrow(await keys.material.dataKey(key))))).toBe(false);
    expect(stored.includes(privateKey.export({ format: "jwk" }).d as string, 0, "base64url")).toBe(false);
    expect(orThrow(restore(snapshot)).rootKeys.all).toEqual([key]);
  });

  test("finish a full rotation after a failure", async () => {
    const region = new Region();
    const { keyring } = region;
    let stored = orThrow(await keyring.encrypt(secret, ""));
    let isDiskFull = true;
    keyring.addUser({
      usesKey: (keyId) => stored.keyId === keyId,
      async reencrypt() {
        if (isDiskFull) return err("io", "the disk is full");
        stored = orThrow(await keyring.encrypt(orThrow(await keyring.decrypt(stored, "")), ""));
        return ok(undefined);
      },
    });
    await keyring.rotate({ isFull: true });
    expect(await region.statesAfter(0)).toEqual(["rekeying", "active"]);
    isDiskFull = false;
    expect(await region.statesAfter(0)).toEqual(["inactive", "active"]);
    expect(await region.statesAfter(2)).toEqual(["active"]);
    expect(await keyring.decrypt(stored, "")).toEqual(ok(secret));
  });

  test("are replaced when their wrapping key is damaged, and can be read again when it is restored", async () => {
    const region = new Region();
    await region.place();
    const encrypted = orThrow(await region.keyring.encrypt(secret, ""));
    const path = region.keyFile;
    const backup = readFileSync(path);
    writeFileSync(path, backup.subarray(1));
    region.keyring = region.open();
    expect(await region.statesAfter(0)).toEqual(["inactive", "active"]);
    expect(problem(await region.keyring.decrypt(encrypted, ""))).toContain(`${path} is damaged; restore the file`);
    expect(region.logger.lines.filter((line) => line.startsWith("error"))).toHaveLength(1);
    expect(await region.verify(await region.sign("lasting"))).toBe(region.store.rootKeys.active?.keyId);
    writeFileSync(path, backup);
    expect(await region.keyring.decrypt(encrypted, "")).toEqual(ok(secret));
  });

  test("stay for as long as a token or an allocation needs them", async () => {
    const region = new Region();
    await region.place();
    const first = (await region.verify(await region.sign("expiring"))) as string;
    const { key } = orThrow(await region.keyring.rotate({}));
    expect(await region.verify(await region.sign("expiring"))).toBe(key.keyId);
    expect(await region.verify(await region.sign("lasting"))).toBe(first);
    expect(readAllocation(region.store, 0).alloc.signingKeyId).toBe(first);
    expect(problem(await region.keyring.remove(first, false))).toContain("its tokens may be valid");
    expect(await region.statesAfter(101)).toEqual(["inactive", "active"]);
    expect(problem(await region.keyring.remove(first, false))).toContain("identities of allocation");
    await region.finish();
    expect(await region.statesAfter(0)).toEqual(["active"]);
  });
});

test("a node gets only the identities of its own live tasks, with claims from the state", async () => {
  const region = new Region();
  await region.place();
  await region.server.nodes.register(sampleNode(2));
  const namespace = empty(Namespace, {
    name: "default",
    requiredExtraClaims: { team: "a" },
    optionalExtraClaims: { tier: "b", other: "c" },
  });
  await region.server.propose({ name: "namespacePut", payload: { namespace } });
  const claims = decodeJwt(orThrow(await region.sign("lasting")));
  expect([claims.sub, claims["extra_claims"]]).toEqual([
    "global:default:web:a%3Ab:main:lasting",
    { team: "a", tier: "b" },
  ]);
  const { lastIndex } = region.store;
  await Promise.all([region.sign("expiring"), region.sign("expiring"), region.sign("lasting")]);
  expect(region.store.lastIndex).toBe(lastIndex + 1);
  expect(problem(await region.sign("lasting", sampleNode(2)))).toContain("does not belong to this node");
  expect(problem(await region.sign("lasting", sampleNode(1, { secretId: new Secret("x") })))).toContain("secret");
  expect(problem(await region.sign("hidden"))).toContain("no such identity");
  await region.finish();
  expect(problem(await region.sign("lasting"))).toContain("has ended");
});

test("the id of a purged node is of no use in another pool while its allocations exist", async () => {
  const region = new Region();
  await region.place();
  const identities = region.identities();
  region.server.leader.lead(false);
  const payload = { nodeId: sampleNode(1).id, evaluations: null, evaluatedIndex: 0 };
  orThrow(await region.server.propose({ name: "nodeDeregister", payload }));
  const refusalIn = async (nodePool: string): Promise<string> =>
    problem(identities.admit(sampleNode(1, { nodePool }), orThrow(await identities.introduce(nodePool, "", HOUR_MS))));
  expect(await refusalIn("edge")).toContain("belongs to a removed node");
  expect(await refusalIn("default")).toBe("");
});

test("only a valid introduction token admits a node to a pool", async () => {
  const region = new Region();
  await region.place();
  const identities = region.identities();
  const node = sampleNode(2, { name: "new", nodePool: "edge" });
  const token = orThrow(await identities.introduce("edge", "new", 1000 * HOUR_MS));
  const refusal = (sent: string, changes: Partial<Node> = {}): string =>
    problem(identities.admit({ ...node, ...changes }, sent));
  expect(refusal(token)).toBe("");
  expect(refusal(token, { name: "other" })).toContain('for the node "new"');
  expect(refusal(token, { nodePool: "other" })).toContain('for the node pool "edge"');
  expect(refusal("", sampleNode(1))).toBe("");
  expect(refusal("", { id: sampleNode(1).id })).toContain("no introduction token");
  expect(refusal(orThrow(await region.sign("expiring")))).toContain("not an introduction token");

  const [header, payload, signature] = token.split(".");
  const [key] = publicKeys(region.store.rootKeys.all);
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
  const unsigned = (alg: string): string => `${encode({ alg, kid: key?.["kid"], typ: "JWT" })}.${payload}`;
  const forged = [
    "..",
    `${token}.`,
    `${header}.${payload}.`,
    `${unsigned("none")}.`,
    `${unsigned("HS256")}.${createHmac("sha256", JSON.stringify(key)).update(unsigned("HS256")).digest("base64url")}`,
    `${header}.${encode({ ...decodeJwt(token), exp: 9e9 })}.${signature}`,
  ];
  for (const each of forged) expect(refusal(each)).toContain("was not signed by this region");

  await region.statesAfter(1);
  expect(refusal(token)).toContain("has expired");
  region.logger.lines.length = 0;
  for (const enforcement of ["none", "warn"]) expect(region.identities(enforcement).admit(node, token).ok).toBe(true);
  expect(region.logger.lines).toEqual([expect.stringMatching(/^warn .*is admitted although/)]);
});
