import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { DatabaseJob, drover, recordingTask, rootComponents, SecretsJob, SecretsWorld, until } from "#test/support";
import { drawDespite } from "./lone-session.ts";
import { tlsFront } from "./tls-front.ts";

let world: SecretsWorld;

const SHOWS_TOKEN = { Env: { SHOWN: "${VAULT_TOKEN}" } };
const SECOND_CLUSTER = `name = "second"
enabled = true
namespace = "team"
create_from_role = "second"
default_identity {
  aud = ["second.example"]
  extra_claims { place = "\${job.id}/\${task.name}" }
}`;

function run(id: string, task: object, script?: string): Promise<SecretsJob> {
  return new SecretsJob(world, id).register([recordingTask("main", task, script)]);
}

function showing(text: string): object {
  return { Templates: [{ DestPath: "secrets/env", EmbeddedTmpl: `SHOWN=${text}`, Envvars: true, Splay: 0 }] };
}

/** Returns a task that adds the user from its `secret` block to `local/block` at each start. */
function taskWithSecretBlock(job: DatabaseJob, template: object = {}, Path = `database/creds/${job.id}`): object {
  const script = "echo $BLOCK >>local/block; exec sleep 3600";
  const Secrets = [{ Name: "db", Provider: "vault", Path }];
  const task = job.task("main", {}, template, script);
  return { ...task, Secrets, Env: { BLOCK: "${secret.db.username}" } };
}

/** Returns the user of the `secret` block at each start, as soon as there have been `count` starts. */
async function usersOfBlock(job: DatabaseJob, count: number): Promise<string[]> {
  await job.allocation();
  const users = (): string[] => job.file("local/block").split("\n").slice(0, -1);
  return job.until(`it has started ${count} times`, () => users().length >= count && users());
}

/** Returns Vault's information about a token, or undefined if Vault no longer knows the token. */
async function lookUp(token = ""): Promise<Record<string, unknown> | undefined> {
  try {
    return (await world.vault.call<{ data: Record<string, unknown> }>("auth/token/lookup-self", undefined, token)).data;
  } catch (error) {
    if (String(error).includes(": 403 ")) return undefined;
    throw error;
  }
}

/** Returns the gauge that says whether the client reaches the default cluster. */
async function upGauge(): Promise<number | undefined> {
  type Gauge = { Name: string; Value: number; Labels: Record<string, string> };
  const { Gauges } = await world.client.call<{ Gauges: Gauge[] }>("/v1/metrics");
  const isMeant = ({ Name, Labels }: Gauge): boolean =>
    Name === "nomad.dependency.up" && Labels["system"] === "vault" && Labels["cluster"] === "default";
  return Gauges.find(isMeant)?.Value;
}

async function expectOutageOnNode(): Promise<void> {
  const [{ ID }] = await world.server.call<[{ ID: string }]>("/v1/nodes");
  await until("the node reports the outage", async () =>
    JSON.stringify(await world.server.call(`/v1/node/${ID}`)).includes("outage.vault.default"),
  );
  const { out } = await drover(["node", "status", "-short", ID], world.folder, world.server.address);
  expect(out).toMatch(/Unavailable Dependencies\n(.+\n)+vault +default .* is sealed/);
  expect(await upGauge()).toBe(0);
}

describe.skipIf(!SecretsWorld.isInstalled())("Vault", () => {
  beforeAll(async () => {
    world = await SecretsWorld.start(mkdtempSync(join(tmpdir(), "drover-vault-")));
    await world.connect(`vault {\n${await tlsFront(world)}\n${SECOND_CLUSTER}\n}`);
    await world.vault.addRole("brief", ["none"], { token_period: world.shortLeaseSeconds });
  });

  afterAll(async () => {
    await world.stop();
    rmSync(world.folder, { recursive: true, force: true });
  });

  test.concurrent("a service keeps serving while its database user is replaced", async () => {
    const job = await new DatabaseJob(world, "rotating").runRotating(world.shortLeaseSeconds + 1);
    await job.servesThroughRotation();
    expect(await job.starts()).toHaveLength(1);
    await job.stop();
    await job.isRevoked();
  });

  test.concurrent.each([
    ["the servers are away", "away", { signatures: 1, lostAnswers: 0 }],
    ["answers of Vault are lost", "lost", { signatures: Infinity, lostAnswers: 2 }],
  ])("a task gets exactly one lease although %s", async (_what, id, faults) => {
    const Identities = [{ Name: "login", Audience: ["vault.io"], File: true, TTL: 600e9 }];
    const job = await new DatabaseJob(world, id).run([recordingTask("main", { Identities })]);
    await job.starts();
    const drawn = await drawDespite(world, id, job.file("secrets/nomad_login.jwt"), faults);
    await job.until("one lease is left", async () => (await job.leases()).length === 1);
    expect(await job.users()).toEqual([drawn.user]);
    drawn.end();
    await Promise.all([job.isRevoked(), job.stop()]);
  });

  test.concurrent("a token is renewed, replaced when it is lost, and revoked when its task ends", async () => {
    const job = await run("token", { Vault: { Role: "brief" }, ...SHOWS_TOKEN });
    const [first] = await job.starts();
    expect(job.file("secrets/vault_token")).toBe(first);
    await job.until("the token is renewed", async () => (await lookUp(first))?.["last_renewal"]);
    await world.vault.addRole("brief", ["none"]);
    await world.vault.call("auth/token/revoke", { token: first });
    const [, second] = await job.starts(2);
    expect(await lookUp(second)).toMatchObject({ policies: ["brief", "default"] });
    await job.stop();
    await job.until("the token is revoked", async () => !(await lookUp(second)));
  });

  test.concurrent("a task gets a signal when its token has reached its maximum lifetime", async () => {
    await world.vault.addRole("limited", ["none"], { token_explicit_max_ttl: world.shortLeaseSeconds });
    const Vault = { Role: "limited", Env: false, ChangeMode: "signal", ChangeSignal: "SIGWINCH" };
    const script = "trap 'cp secrets/vault_token local/new' WINCH; env >local/env; sleep 3600 & while :; do wait; done";
    const job = await run("signal", { Vault }, script);
    await job.starts();
    const first = job.file("secrets/vault_token");
    await job.until("it has read the new token", () => !["", first].includes(job.file("local/new")));
    expect(job.file("local/env")).not.toContain("VAULT_TOKEN");
    expect(await job.starts()).toHaveLength(1);
    await job.stop();
  });

  test
    .skipIf(!rootComponents())
    .concurrent("the signal for a new token waits until its file can be written", async () => {
      await world.vault.addRole("unwritten", ["none"], { token_explicit_max_ttl: world.shortLeaseSeconds });
      const Vault = { Role: "unwritten", ChangeMode: "signal", ChangeSignal: "SIGWINCH" };
      const script = "trap 'cp secrets/vault_token local/new' WINCH; sleep 3600 & while :; do wait; done";
      const job = await run("unwritten", { Vault }, script);
      await job.starts();
      const secrets = job.pathOf("secrets");
      execFileSync("mount", ["-o", "bind,ro", secrets, secrets]);
      const old = job.file("secrets/vault_token");
      await job.event(/try again to write the new Vault token/).finally(() => execFileSync("umount", ["-l", secrets]));
      await job.until("it has read the new token", () => !["", old].includes(job.file("local/new")));
      await job.stop();
    });

  test.concurrent("tasks share a lease, which is renewed and outlives the task that requested it", async () => {
    const job = new DatabaseJob(world, "shared");
    const Lifecycle = { Hook: "poststart" };
    const first = job.task("first", {}, {}, "until [ -e ../second/local/starts ]; do sleep 0.1; done");
    // This block holds the second task back until the first one has the lease.
    const Secrets = [{ Name: "gate", Provider: "nomad", Path: "nomad/jobs/shared" }];
    const tasks = [recordingTask("main", {}), { ...first, Lifecycle }, { ...job.task("second"), Lifecycle, Secrets }];
    await job.run(tasks, world.shortLeaseSeconds + 1);
    await job.starts(1, "first");
    await world.server.call("/v1/var/nomad/jobs/shared", { Items: { open: "yes" } });
    const token = job.file("secrets/vault_token", "first");
    await job.until("the first token is revoked", async () => !(await lookUp(token)));
    const lease = { lease_id: `database/creds/shared/${(await job.leases()).join()}` };
    const read = () => world.vault.call<{ data: { last_renewal: string | null } }>("sys/leases/lookup", lease);
    await job.until("the lease is renewed", async () => (await read()).data.last_renewal !== null);
    await job.isUndisturbed("first", "second");
    await job.stop();
  });

  test.concurrent("a task does not get a lease that only the role of its sibling allows", async () => {
    const job = new DatabaseJob(world, "guarded");
    await world.vault.addRole("other", ["database/creds/other"]);
    const Secrets = [{ Name: "db", Provider: "vault", Path: "database/creds/guarded" }];
    const thief = recordingTask("thief", { Vault: { Role: "other" }, Secrets, Lifecycle: { Hook: "poststart" } });
    await job.run([job.task("main"), thief]);
    await job.event(/refused GET database\/creds\/guarded: .*permission denied; .* the role "other"/, "thief");
    await job.stop();
  });

  test.concurrent("a task logs in to another cluster or namespace", async () => {
    await world.vault.call("sys/namespaces/team", {});
    await world.vault.trust(world.server.address, "team");
    const bound_claims = { "/extra_claims/place": "second/main" };
    const role = { role_type: "jwt", user_claim: "sub", bound_audiences: ["second.example"], bound_claims };
    await world.vault.call("team/auth/jwt-nomad/role/second", role);
    const cases = [
      ["second", { Cluster: "second" }],
      ["nomad-workloads", { Namespace: "team" }],
    ] as const;
    for (const [name, block] of cases) {
      const job = await run(name, {
        Vault: { ...block, DisableFile: true },
        Env: { SHOWN: "${VAULT_NAMESPACE} ${VAULT_TOKEN}" },
      });
      const [namespace, token] = (await job.starts()).join().split(" ");
      expect([namespace, job.file("secrets/vault_token")]).toEqual(["team", ""]);
      expect(await lookUp(token)).toMatchObject({ namespace_path: "team/", meta: { role: name } });
      await job.stop();
      await job.until("the token is revoked", async () => !(await lookUp(token)));
    }
  });

  test.concurrent("a refused login fails the task with the reason", async () => {
    const job = await run("refused", { Vault: { Role: "absent" } });
    await job.event(/Setup Failure: Vault: .*role "absent" could not be found.*setup vault -check/);
    await job.reaches("failed");
  });

  test.concurrent("a job cannot log in if its id could act as a wildcard in a policy", async () => {
    const job = await run("any*", { Vault: {} });
    await job.event(/in its id cannot log in.*rename the job/);
    await job.reaches("failed");
  });

  test.concurrent("a secret block waits for its secret", async () => {
    const Secrets = [{ Name: "db", Provider: "vault", Path: "secret/default/block", Config: { engine: "kv_v2" } }];
    const job = await run("block", { Vault: {}, Secrets, Env: { SHOWN: "${secret.db.password}" } });
    await job.event(/Missing: vault.read/);
    await world.vault.call("secret/data/default/block", { data: { password: "swordfish" } });
    expect(await job.starts()).toEqual(["swordfish"]);
    await job.stop();
  });

  test.concurrent("a secret block and a template share a lease, however they spell its path", async () => {
    const job = new DatabaseJob(world, "spelled");
    await job.run([taskWithSecretBlock(job, {}, "/database//creds/spelled/")]);
    expect(await usersOfBlock(job, 1)).toEqual([job.userInFile()]);
    await job.isUndisturbed("main");
    await job.stop();
  });

  test.concurrent("the status of a template shows the next event and the expiry of each lease", async () => {
    await world.vault.call("sys/mounts/pki", { type: "pki" });
    await world.vault.call("pki/root/generate/internal", { common_name: "root", key_type: "ec", ttl: "24h" });
    await world.vault.call("pki/roles/any", { allow_any_name: true, key_type: "ec", ttl: "10m" });
    await world.vault.addRole("status", ["pki/issue/any", "database/creds/status"]);
    const sources = '{{ secret "database/creds/status" }} {{ pkiCert "pki/issue/any" "common_name=web" }}';
    const job = new DatabaseJob(world, "status");
    await job.run([job.task("main", { Role: "status" }, { EmbeddedTmpl: sources })], 900);
    await job.starts();
    const { ID } = await job.allocation();
    const { out } = await drover(["alloc", "template", "status", ID], world.folder, world.server.address);
    expect(out).toMatch(/Next Event +Lease Ends\n/);
    expect(out).toMatch(/creds\/status\) +current .* renew ([89]|10)m\w* from now +1[345]m\w* from now\n/);
    expect(out).toMatch(/pki\/issue\/any.* current .* replace [678]m\w* from now +([89]|10)m\w* from now\n/);
    await job.stop();
  });

  test.concurrent("a task restarts when the lease of its secret block is replaced", async () => {
    const job = new DatabaseJob(world, "replaced");
    const task = taskWithSecretBlock(job, { ChangeMode: "noop" });
    await job.run([task], world.shortLeaseSeconds, world.shortLeaseSeconds + 1);
    await job.event(/Restart Signaled: Vault: the lease of secret "db" was replaced/);
    const [first, second] = await usersOfBlock(job, 2);
    expect(second).not.toBe(first);
    await job.until("the block and the file agree", () => job.file("local/block").endsWith(`${job.userInFile()}\n`));
    await job.stop();
  });

  test.concurrent.each(["keep", "stop"])(
    "on_outage = %s applies to a lease that Vault does not replace",
    async (id) => {
      const job = new DatabaseJob(world, id);
      await world.vault.addRole(id, [`database/creds/${id}`]);
      const task = job.task("main", { Role: id, OnOutage: id }, { ChangeMode: "noop" });
      await job.run([task], world.shortLeaseSeconds, world.shortLeaseSeconds + 1);
      await job.starts();
      await world.vault.addRole(id, ["none"]);
      await job.event(/Cannot replace vault.read\(database\/creds\/\w+\), and its lease ended .*permission denied/);
      if (id === "stop") {
        await job.event(/Killing: Vault: a lease has ended without a replacement/);
        return job.reaches("failed");
      }
      const expired = job.userInFile();
      await world.vault.addRole(id, [`database/creds/${id}`]);
      await job.until("the file has a new user", () => job.userInFile() !== expired);
      expect(await job.starts()).toHaveLength(1);
      await job.stop();
    },
  );

  test("tasks follow on_outage while Vault is sealed, Consul is wiped and the agent is killed", async () => {
    const { vault, consul, shortLeaseSeconds } = world;
    const named = (id: string) => new DatabaseJob(world, id);
    const [steady, keeping, strict, leaving] = [named("steady"), named("keeping"), named("strict"), named("leaving")];
    await vault.call("sys/mounts/transit", { type: "transit" });
    await vault.call("transit/keys/key", {});
    await vault.addRole("transit", ["transit/*"]);
    const encrypted = showing('{{(secret "transit/encrypt/key" "plaintext=YQ==").Data.ciphertext}}');
    const writing = await run("writing", { Vault: { Role: "transit" }, ...encrypted });
    await Promise.all([
      steady.run([taskWithSecretBlock(steady)]),
      leaving.run(),
      keeping.runRotating(shortLeaseSeconds),
    ]);
    await strict.run([strict.task("main", { OnOutage: "stop" })], shortLeaseSeconds);
    for (const job of [steady, keeping, strict, leaving, writing]) await job.starts();
    await world.expectServices(["steady", "keeping", "strict", "leaving"]);

    await vault.seal();
    const leasesPassed = sleep(3 * shortLeaseSeconds * 1000);
    await leaving.stop();
    await leaving.reaches("complete");
    await world.client.kill();
    await Promise.all([consul.wipe(), world.startAgents()]);
    await consul.trust(world.server.address);
    const late = await run("late", { Vault: {} });
    await late.event(/waiting for a token: .* is sealed/);
    await strict.event(/Killing: Vault: .* is sealed. The task stops because on_outage is "stop"/);
    await keeping.event(/keeps its secrets, and its first lease ended/);
    await steady.event(/keeps its secrets/);
    const status = await drover(
      ["alloc", "status", (await steady.allocation()).ID],
      world.folder,
      world.server.address,
    );
    expect(status.out).toMatch(/Task "main" runs without Vault, and its first lease ends in 2\dm/);
    await expectOutageOnNode();
    await world.server.call(`/v1/client/allocation/${(await writing.allocation()).ID}/restart`, {});
    const [before, after] = await writing.starts(2);
    expect([before, after]).toEqual([expect.stringMatching(/^vault:v1:/), before]);
    await leasesPassed;
    expect(await leaving.users()).toHaveLength(1);

    await vault.unseal();
    await Promise.all([keeping.servesWithNewUser(), leaving.isRevoked(), strict.isRevoked(), late.starts()]);
    await steady.event(/available again/);
    expect(await upGauge()).toBe(1);
    await world.expectServices(["steady", "keeping"]);
    await steady.isUndisturbed("main");
    expect([(await keeping.starts()).length, (await writing.starts()).length]).toEqual([1, 2]);
    await Promise.all([steady.stopAndTimeRevocation(), keeping.stop(), writing.stop(), late.stop()]);
    await world.expectServices([]);
    await until("the agent has forgotten all secrets", () => world.grantFiles().length === 0);
  });
});
