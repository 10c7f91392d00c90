import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, component, until, VaultProcess } from "#test/support";

describe.skipIf(!component("bao"))("the wrapping key in Vault", () => {
  const Items = { password: "correct horse" };
  let folder: string;
  let vault: VaultProcess;
  let agent: AgentProcess;
  let token: string;

  async function restart(keyring: string): Promise<void> {
    await agent?.kill();
    writeFileSync(join(folder, "agent.hcl"), `server {\nenabled = true\nroot_key_gc_interval = "1s"\n}\n${keyring}`);
    agent = await AgentProcess.start(
      ["-config", "agent.hcl", "-data-dir", join(folder, "data")],
      folder,
      undefined,
      "health",
    );
  }

  const transit = (isActive: boolean): string => `keyring "transit" {
    active = ${isActive}
    address = "${vault.address}"
    token = "${token}"
    mount_path = "transit/"
    key_name = "drover"
  }\n`;
  const allow = (path: string) =>
    vault.call("sys/policies/acl/drover", { policy: `path "${path}" { capabilities = ["update"] }` });
  const logged = (text: string) => until(text, () => agent.output.includes(text));
  const read = () => agent.call("/v1/var/secret");

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-transit-"));
    [vault] = await Promise.all([VaultProcess.start(), restart("")]);
    await vault.call("sys/mounts/transit", { type: "transit" });
    await vault.call("transit/keys/drover", {});
    const created = await vault.call<{ auth: { client_token: string } }>("auth/token/create", {
      policies: ["drover"],
      period: "1h",
    });
    token = created.auth.client_token;
    await agent.call("/v1/var/secret", { Items });
  });

  afterAll(async () => {
    await Promise.all([agent.stop(), vault.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  test("keys move from the disk to Vault, but only if Vault would also decrypt them", async () => {
    await allow("transit/encrypt/drover");
    await restart(transit(true));
    await logged("refused POST transit/decrypt/drover");
    expect(await read()).toMatchObject({ Items });
    await allow("transit/+/drover");
    await logged("all root keys have moved to the provider transit");
    expect(agent.output + JSON.stringify(await agent.call("/v1/agent/self"))).not.toContain(token);
    rmSync(join(folder, "data/server/keystore"), { recursive: true });
  });

  test("the server renews its token", async () => {
    await expect
      .poll(() => vault.call("auth/token/lookup", { token }), { timeout: 30_000 })
      .toHaveProperty("data.last_renewal");
  });

  test("a running server works while Vault is sealed, and a restarted one says that it waits for Vault", async () => {
    await vault.call("transit/keys/drover/rotate", {});
    await vault.call("sys/seal", {});
    expect(await read()).toMatchObject({ Items });
    await restart(transit(true));
    await expect(read()).rejects.toThrow(/503 .*Vault at http:\S+ is not available: .*sealed/);
    await vault.unseal();
    expect(await until("the key is read", () => read().catch(() => undefined))).toMatchObject({ Items });
  });

  test("a server without the keyring block names the missing block, and keeps the key", async () => {
    await restart("");
    await expect(read()).rejects.toThrow('it needs the block keyring "transit"');
    await logged("cannot be read");
    expect(await agent.call("/v1/operator/keyring/keys")).toHaveLength(1);
  });

  test("keys move back to the disk", async () => {
    await restart(`${transit(false)}keyring "aead" { active = true }`);
    await logged("all root keys have moved to the provider aead");
    await vault.stop();
    await restart(transit(true));
    await logged("is not available: connect ECONNREFUSED");
    expect(await read()).toMatchObject({ Items });
  });
});
