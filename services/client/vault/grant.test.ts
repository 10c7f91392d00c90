import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, orThrow, Prng, type Result } from "#core/base";
import type { VaultBody } from "#core/leases";
import { Node, Vault } from "#core/model";
import { empty } from "#core/schema";
import type { Outages } from "#client/outages";
import { ManualTime, MemoryLogger } from "#test/clients";
import type { VaultCall } from "./contract.ts";
import { NodeVault } from "./node-vault.ts";

const ignore = (): void => undefined;

/**
 * A fake Vault on a manual clock, so that tests can skip minutes and make the wall clock jump. Its tokens last for 30
 * seconds.
 */
class TimedVault {
  readonly time = new ManualTime();
  readonly folder = mkdtempSync(join(tmpdir(), "drover-grant-"));
  /** Requests for secrets and leases whose path begins with this string are never answered. */
  hanging = "nothing";
  lease = { lease_duration: 60, renewable: true };
  readonly #endsMs = new Map<string, number>();
  readonly #owners = new Map<string, string>();

  constructor() {
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
  }

  isValid(id = ""): boolean {
    const owner = this.#owners.get(id);
    return this.time.monotonicMs() < (this.#endsMs.get(id) ?? 0) && (owner === undefined || this.isValid(owner));
  }

  startAgent(): NodeVault {
    const api = { close: ignore, send: (call: VaultCall, timeoutMs: number) => this.#send(call, timeoutMs) };
    const config = {
      name: "default",
      address: "",
      namespace: "",
      authPath: "jwt",
      defaultRole: "",
      rereadMs: 1000,
      api,
    };
    const ports = { clock: this.time, timers: this.time, random: new Prng(1), logger: new MemoryLogger() };
    const node = orThrow(NodeVault.open([config], this.folder, ports));
    const outages = { set: ignore } as unknown as Outages;
    node.start({ isLive: () => true, outages, node: () => empty(Node), changed: ignore });
    return node;
  }

  async #send({ path, json, token }: VaultCall, timeoutMs: number): Promise<Result<VaultBody>> {
    const [caller, leaseId] = [token.reveal("authenticate"), (json as { lease_id?: string } | undefined)?.lease_id];
    if ((leaseId ?? path).startsWith(this.hanging))
      return new Promise((answer) => this.time.after(timeoutMs, () => answer(err("unavailable", "no answer"))));
    if (path === "sys/seal-status" || path === "sys/leader") return ok({ sealed: false });
    const auth = { lease_duration: 30, renewable: true };
    if (path === "auth/jwt/login")
      return ok({ auth: { ...auth, client_token: this.#extend(`${this.#endsMs.size}`, 30) } });
    if (!this.isValid(caller)) return err("denied", "permission denied");
    if (path.startsWith("sys/internal/")) return ok({ data: { path: `${path.split("/")[4]}/`, type: "database" } });
    if (path === "auth/token/lookup-self") return ok({});
    if (path.startsWith("auth/token/"))
      return ok({ auth: { ...auth, client_token: this.#extend(caller, path.endsWith("renew-self") ? 30 : 0) } });
    if (leaseId !== undefined && !this.isValid(leaseId)) return err("invalid", "lease not found");
    const id = this.#extend(leaseId ?? `${path}/${this.#endsMs.size}`, this.lease.lease_duration);
    this.#owners.set(id, caller);
    return ok({ ...this.lease, lease_id: id });
  }

  #extend(id: string, seconds: number): string {
    this.#endsMs.set(id, this.time.monotonicMs() + seconds * 1000);
    return id;
  }
}

/** Starts a task that reads one path, and returns what it has been given and told so far. */
async function startTask(vault: TimedVault, node: NodeVault, allocId: string, path: string) {
  const seen = { tokens: 0, leases: [] as (string | undefined)[], warnings: [] as string[] };
  const session = node.openSession(allocId, {
    name: "main",
    block: empty(Vault),
    signIdentity: async () => ok("identity"),
    knowsOfOutage: () => false,
    tell: ignore,
    tellOfOutage: ignore,
    tellOfRecovery: ignore,
    tokenChanged: () => void seen.tokens++,
    stop: (reason) => void seen.warnings.push(reason),
  })!;
  orThrow(await session.token.forStart(new AbortController().signal));
  session.watch(
    { kind: "read", path },
    {
      changed: (body) => void seen.leases.push(body?.lease_id),
      failed: ignore,
      notReplaced: (text) => void seen.warnings.push(text),
    },
  );
  await vault.time.pass(0);
  return seen;
}

test.each([
  ["another mount", (count: number) => `db/creds/stuck${count}`, "other/creds/web"],
  ["another path of the mount", () => "db/creds/stuck", "db/creds/web"],
])("a hanging database does not prevent the renewal of tokens, or of leases of %s", async (_what, stuckPath, path) => {
  const vault = new TimedVault();
  const node = vault.startAgent();
  const stuck = [];
  for (let count = 0; count < 20; count++) stuck.push(await startTask(vault, node, `a${count}`, stuckPath(count)));
  const healthy = await startTask(vault, node, "healthy", path);
  vault.hanging = "db/creds/stuck";
  await vault.time.pass(80_000);
  expect(healthy).toEqual({ tokens: 1, leases: [expect.any(String)], warnings: [] });
  expect(vault.isValid(healthy.leases[0])).toBe(true);
  for (const task of stuck)
    expect(task).toMatchObject({
      tokens: 1,
      warnings: [expect.stringMatching(/lease ended 1\ds ago: Vault has not answered/)],
    });
});

test.each([-60_000, 3_600_000])("a task keeps its token and its lease when the clock jumps by %i ms", async (byMs) => {
  const vault = new TimedVault();
  const task = await startTask(vault, vault.startAgent(), "alloc", "db/creds/web");
  await vault.time.pass(5_000);
  vault.time.adjust(byMs);
  await vault.time.pass(180_000);
  expect(task).toEqual({ tokens: 1, leases: [expect.any(String)], warnings: [] });
  expect(vault.isValid(task.leases[0])).toBe(true);
});

test("a restarted agent renews a token and a lease that only look expired because the clock has jumped", async () => {
  const vault = new TimedVault();
  const first = vault.startAgent();
  const { leases } = await startTask(vault, first, "alloc", "db/creds/web");
  await first.close(false);
  vault.time.adjust(3_600_000);
  expect(await startTask(vault, vault.startAgent(), "alloc", "db/creds/web")).toEqual({
    tokens: 0,
    leases,
    warnings: [],
  });
});

test("a replaced lease stays valid until its end, because its token is still renewed", async () => {
  const vault = new TimedVault();
  vault.lease = { lease_duration: 400, renewable: false };
  const { leases } = await startTask(vault, vault.startAgent(), "alloc", "db/creds/web");
  await vault.time.pass(399_000);
  expect(leases.map((id) => vault.isValid(id))).toEqual([true, true]);
});
