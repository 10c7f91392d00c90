import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { err, ok, orThrow, Prng } from "#core/base";
import { Vault } from "#core/model";
import { empty } from "#core/schema";
import { ManualTime, MemoryLogger } from "#test/clients";
import type { VaultClusterConfig } from "./contract.ts";
import { NodeVault } from "./node-vault.ts";

const ignore = (): void => undefined;
const observer = { changed: ignore, failed: ignore };

/** Records the paths that a task requests from a Vault that has secrets only in its cubbyhole. */
async function openSession(hasClientCertificate: boolean) {
  const paths: string[] = [];
  const api: VaultClusterConfig["api"] = {
    close: ignore,
    async send({ path }) {
      if (path === "auth/jwt/login") return ok({ auth: { client_token: "token" } });
      if (path.startsWith("sys/")) return ok({ sealed: false });
      paths.push(path);
      if (path.startsWith("cubbyhole/")) return ok({ data: { rotation_period: "1" } });
      return err("not_found", "no such secret");
    },
  };
  const [time, folder] = [new ManualTime(), mkdtempSync(join(tmpdir(), "drover-session-"))];
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = { name: "default", address: "", namespace: "", authPath: "jwt", defaultRole: "", rereadMs: 1000 };
  const ports = { clock: time, timers: time, random: new Prng(1), logger: new MemoryLogger() };
  const vault = orThrow(NodeVault.open([{ ...config, hasClientCertificate, api }], folder, ports));
  const session = vault.openSession("alloc", {
    name: "main",
    block: empty(Vault),
    signIdentity: async () => ok("identity"),
    knowsOfOutage: () => false,
    tell: ignore,
    tellOfOutage: ignore,
    tellOfRecovery: ignore,
    tokenChanged: ignore,
    stop: ignore,
  })!;
  await time.pass(0);
  return { session, time, paths };
}

test.each([
  [true, ["transit/encrypt/login"]],
  [false, ["auth/cert/login", "team/auth/a/b/login", "transit/encrypt/login"]],
])("a template may log in only without the node's certificate (certificate: %s)", async (hasCertificate, sent) => {
  const { session, time, paths } = await openSession(hasCertificate);
  session.watch({ kind: "write", path: "auth/cert/login" }, observer);
  session.watch({ kind: "certificate", path: "/team/auth//a/b/login/?c=d" }, observer);
  session.watch({ kind: "write", path: "transit/encrypt/login" }, observer);
  await time.pass(0);
  expect(paths).toEqual(sent);
});

test("the retries of a task with many missing secrets are rate-limited", async () => {
  const { session, time, paths } = await openSession(false);
  for (let count = 0; count < 200; count++) session.watch({ kind: "read", path: `kv/${count}` }, observer);
  await time.pass(5_000);
  expect(paths.length).toBeGreaterThan(200);
  expect(paths.length).toBeLessThanOrEqual(250);
});

test("a task cannot flood Vault with secrets that claim to rotate every second", async () => {
  const { session, time, paths } = await openSession(false);
  for (let count = 0; count < 300; count++) session.watch({ kind: "read", path: `cubbyhole/x?n=${count}` }, observer);
  await time.pass(5_000);
  expect(paths.length).toBeGreaterThan(300);
  expect(paths.length).toBeLessThanOrEqual(350);
});
