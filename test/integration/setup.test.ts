import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { AgentProcess, component, CONSUL_TOKEN, ConsulProcess, drover, until, VaultProcess } from "#test/support";

describe.skipIf(!component("bao") || !component("consul")).concurrent("setup", () => {
  let folder: string;
  let agent: AgentProcess;
  let vault: VaultProcess;
  let consul: ConsulProcess;
  let identities: string[];

  const setup = (...args: string[]) => drover(["setup", ...args, "-address", agent.address], folder);
  const register = (ID: string, Namespace: string, Count: number, task: object) => {
    const Tasks = [{ Name: "main", Driver: "raw_exec", Config: { command: "true" }, ...task }];
    return agent.call("/v1/jobs", {
      Job: { ID, Namespace, Type: "batch", TaskGroups: [{ Name: "main", Count, Tasks }] },
    });
  };

  async function identityIn(namespace: string): Promise<string> {
    const path = join(folder, namespace);
    await register("web", namespace, 1, {
      Config: { command: "sh", args: ["-c", `printf %s $NOMAD_TOKEN_login >${path}`] },
      Identities: [{ Name: "login", Audience: ["vault.io", "consul.io"], Env: true, TTL: 3600e9 }],
    });
    return until("the task has its identity", () => (existsSync(path) && readFileSync(path, "utf8")) || undefined);
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-setup-"));
    [agent, vault, consul] = await Promise.all([
      AgentProcess.start(["-dev"], folder),
      VaultProcess.start(),
      ConsulProcess.start({ acl: true }),
    ]);
    vi.stubEnv("VAULT_ADDR", vault.address).stubEnv("VAULT_TOKEN", vault.token);
    vi.stubEnv("CONSUL_HTTP_ADDR", consul.address).stubEnv("CONSUL_HTTP_TOKEN", CONSUL_TOKEN);
    await fetch(`${agent.address}/v1/namespace/other`, { method: "PUT", body: '{"Name":"other"}' });
    identities = await Promise.all(["default", "other"].map(identityIn));
  });

  afterAll(async () => {
    vi.unstubAllEnvs();
    await Promise.all([agent.stop(), vault.stop(), consul.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  test("a task reads only its own secrets from Vault, even if its job name exists in another namespace", async () => {
    expect((await setup("vault")).out).toContain("Nothing was changed");
    const missing = await setup("vault", "-check", "-y");
    expect([missing.code, missing.out]).toEqual([1, expect.stringContaining("role nomad-workloads")]);
    const wrongUrl = `${agent.address}/v1/no-keys`;
    expect((await setup("vault", "-y", "-jwks-url", wrongUrl)).out).toContain(`must be able to fetch ${wrongUrl}`);
    expect((await setup("vault", "-y")).out).toContain("Done");
    expect(await setup("vault", "-check")).toMatchObject({ code: 0 });
    const login = (jwt?: string) => vault.call<{ auth: { client_token: string } }>("auth/jwt-nomad/login", { jwt });
    const { auth } = await login(identities[0]);
    await login(identities[1]);
    await vault.call("secret/data/default/web/db", { data: { password: "p" } });
    const read = (path: string) => vault.call(`secret/data/${path}`, undefined, auth.client_token);
    expect(await read("default/web/db")).toHaveProperty("data.data.password", "p");
    for (const path of ["other/web/db", "default/api/db"]) await expect(read(path)).rejects.toThrow("403");
    expect((await setup("vault", "-y", "-destroy")).out).toContain("Done");
    expect(JSON.stringify([await vault.call("sys/auth"), await vault.call("sys/policy")])).not.toContain("nomad");
  });

  test("a task logs in to Consul", async () => {
    const missing = await setup("consul", "-check", "-y");
    expect([missing.code, missing.out]).toEqual([1, expect.stringContaining("auth method nomad-workloads")]);
    expect(await consul.call("/acl/auth-methods")).toEqual([]);
    expect((await setup("consul", "-y")).out).toContain("Done");
    expect(await setup("consul", "-check")).toMatchObject({ code: 0 });
    const token = await fetch(`${consul.address}/v1/acl/login`, {
      method: "POST",
      body: JSON.stringify({ AuthMethod: "nomad-workloads", BearerToken: identities[0] }),
    });
    expect(await token.text()).toContain('"nomad-default-tasks"');
    expect((await setup("consul", "-y", "-destroy")).out).toContain("Done");
    expect(await consul.call("/acl/auth-methods")).toEqual([]);
  });
});
