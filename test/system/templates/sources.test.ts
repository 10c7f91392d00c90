import { X509Certificate } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { type AllocRow, eventLines, scriptJob, until, type WatchedJob } from "#test/support";
import { hasServers, OUT, useServers } from "./fixture.ts";

const servers = useServers();
const live = test.skipIf(!hasServers);
const VAULT = { Vault: { Role: "engines", Env: true } };
const PATIENT = { Min: 600e9, Max: 600e9 };
const SIGNAL = { ChangeMode: "signal", ChangeSignal: "SIGUSR1" };
const PRINTS_ON_SIGNAL = "trap 'cat local/out' USR1; echo up; while :; do sleep 600 & wait; done";

beforeAll(async () => {
  const { vault } = servers;
  for (const type of ["kv", "pki", "transit"]) await vault.call(`sys/mounts/${type}`, { type });
  await vault.call("pki/root/generate/internal", { common_name: "root", key_type: "ec", ttl: "24h" });
  await vault.call("pki/roles/any", { allow_any_name: true, key_type: "ec", ttl: "1h", not_before_duration: "1s" });
  await vault.call("transit/keys/app", {});
  await vault.addRole("engines", ["*"]);
});

async function output(job: WatchedJob): Promise<string> {
  await job.prints("up\n");
  return job.read(OUT);
}

describe.concurrent("a template", () => {
  live("holds its task back until a key exists, and restarts it when the key changes", async () => {
    const { region } = servers;
    const block = { EmbeddedTmpl: 'A={{ key "gate/größe 1" }}', Envvars: true, ChangeMode: "restart" };
    const job = await region.run("gate", [block], {}, "echo $A; exec sleep 600");
    await job.reports("Missing: kv.block(gate/größe 1)");
    expect(await region.status(job)).toMatchObject([{ state: "waiting", sources: [{ state: "missing" }] }]);
    await region.putKey("gate/größe 1", "één");
    await job.prints("één\n");
    await region.putKey("gate/größe 1", "two");
    await job.prints("één\ntwo\n");
  });

  live("reads lists of keys, the catalog and Connect", async () => {
    const { region } = servers;
    for (const path of ["list/a", "list/b/c", "listless"]) await region.putKey(path, "v");
    await region.consul.call("/agent/service/register", { Name: "native", Port: 7, Connect: { Native: true } });
    const Rules = 'agent_prefix "" { policy = "read" } service "native" { policy = "write" }';
    await region.consul.call("/acl/policy", { Name: "native", Rules });
    await region.consul.call("/acl/role", { Name: "native", Policies: [{ Name: "native" }] });
    const rule = { BindType: "role", BindName: "native", Selector: 'value.nomad_job_id == "catalog"' };
    await region.consul.call("/acl/binding-rule", { AuthMethod: "nomad-workloads", ...rule });
    const lines = {
      '{{ range ls "list" }}{{ .Key }}={{ .Value }}{{ end }} {{ range tree "list" }}{{ .Key }},{{ end }}': "a=v a,b/c,",
      '{{ keyExists "none" }} {{ keyOrDefault "none" "other" }} {{ len (ls "none") }}': "false other 0",
      "{{ datacenters }} {{ datacenters true }} {{ range nodes }}{{ .Node }}{{ end }}": "[dc1] [dc1] node-dc1",
      '{{ with node }}{{ .Node.Node }}{{ end }} {{ with node "none" }}{{ .Node }}{{ end }}': "node-dc1 <nil>",
      '{{ range services }}{{ if eq .Name "native" }}{{ range connect .Name }}{{ .Port }}{{ end }}{{ end }}{{ end }}':
        "7",
      '{{ range caRoots }}{{ slice .RootCertPEM 5 10 }}{{ end }} {{ with caLeaf "native" }}{{ .Service }}{{ end }}':
        "BEGIN native",
    };
    const job = await region.run("catalog", [Object.keys(lines).join("\n")]);
    await job.prints("\n7\n", OUT);
    expect(job.read(OUT).split("\n")).toEqual(Object.values(lines));
  });

  live("written in Handlebars follows the health of a service", async () => {
    const { region } = servers;
    await region.consul.call("/agent/service/register", { Name: "api", Port: 80, Tags: ["a"], Check: { TTL: "1h" } });
    const text = '{{! api }}[{{#each (service "a.api")}}{{Address}}:{{Port}}{{/each}}] {{len (service "api|any")}}';
    const job = await region.run("health", [text]);
    await job.prints("[] 1", OUT);
    await region.consul.call("/agent/check/pass/service:api", {});
    await job.prints("[127.0.0.1:80] 1", OUT);
  });

  live("does not get an answer that only another task's token may read", async () => {
    const { region } = servers;
    await region.putKey("private", "yes");
    expect(await output(await region.run("allowed", ['{{ key "private" }}']))).toBe("yes");
    await region.consul.call("/acl/role", { Name: "nomad-other-tasks" });
    await region.agent
      .call("/v1/namespace/other", { Name: "other" })
      .catch((error: unknown) => expect(error).toBeInstanceOf(SyntaxError));
    const Templates = [{ EmbeddedTmpl: '{{ key "private" }}', DestPath: "local/out" }];
    await region.agent.call("/v1/jobs?namespace=other", scriptJob("allowed", "true", { task: { Templates } }));
    const refusal = await until("the refusal", async () => {
      const allocs = await region.agent.call<AllocRow[]>("/v1/job/allowed/allocations?namespace=other");
      return allocs.flatMap((alloc) => eventLines(alloc)).find((line) => /Cannot read|Started/.test(line));
    });
    expect(refusal).toContain("Cannot read kv.block(private): the Consul token lacks key:read");
  });

  live("reads from Vault's KV engines of version 1 and 2, and uses the transit engine", async () => {
    const { region, vault } = servers;
    await vault.call("kv/app/one", { count: 12_000_000 });
    for (const word of ["old", "new"]) await vault.call("secret/data/app/two", { data: { word } });
    const lines = {
      '{{ with secret "kv/app/one" }}{{ .Data.count }}{{ end }}': "12000000",
      '{{ with secret "secret/app/two" }}{{ .Data.data.word }}{{ end }}': "new",
      '{{ with secret "secret/data/app/two?version=1" }}{{ .Data.data.word }}{{ end }}': "old",
      '{{ secrets "kv/app" }} {{ secrets "secret/app" }} {{ secrets "kv/none" }}': "[one] [two] []",
      ['{{ with secret "transit/encrypt/app" "plaintext=aGk=" }}{{ with secret "transit/decrypt/app" ' +
        '(print "ciphertext=" .Data.ciphertext) }}{{ base64Decode .Data.plaintext }}{{ end }}{{ end }}']: "hi",
    };
    const job = await region.run("engines", [Object.keys(lines).join("\n")], VAULT);
    expect((await output(job)).split("\n")).toEqual(Object.values(lines));
  });

  live("replaces a certificate without waiting for its quiet period", async () => {
    const EmbeddedTmpl = '{{ with pkiCert "pki/issue/any" "common_name=web" "ttl=4s" }}{{ .Cert }}{{ end }}';
    const job = await servers.region.run("pki", [{ EmbeddedTmpl, Wait: PATIENT }], VAULT);
    const first = await output(job);
    await until("a new certificate", () => job.read(OUT) !== first);
    expect(new X509Certificate(job.read(OUT)).subject).toBe("CN=web");
    await servers.region.agent.call("/v1/job/pki", undefined, "DELETE");
  });

  live("says why it cannot read a secret", async () => {
    const text = '{{ secret "secret/foreign" }}';
    const { region } = servers;
    const [denied, tokenless] = await Promise.all([
      region.run("denied", [text], { Vault: {} }),
      region.run("tokenless", [text]),
    ]);
    expect(await denied.reports("Cannot read vault.read(secret/foreign)")).toContain("permission denied");
    expect(await tokenless.reports("Template failed")).toContain("add a vault block");
  });

  live("is rendered on request, and its status says why it has changed", async () => {
    const { region, vault } = servers;
    await vault.call("secret/data/asked", { data: { word: "first" } });
    const EmbeddedTmpl = '{{ with secret "secret/asked" }}{{ .Data.data.word }}{{ end }}\n';
    const blocks = [
      { EmbeddedTmpl, Wait: PATIENT, ...SIGNAL },
      { EmbeddedTmpl: "fixed", DestPath: "local/fixed" },
    ];
    const job = await region.run("asked", blocks, VAULT, PRINTS_ON_SIGNAL);
    await job.prints("up\n");
    await vault.call("secret/data/asked", { data: { word: "second" } });
    rmSync(join(job.folder, "main/local/fixed"));
    expect(await region.command("alloc", "template", "render", basename(job.folder), "main")).toMatchObject({
      code: 0,
    });
    expect([job.read(OUT), job.read("main/local/fixed")]).toEqual(["second\n", "fixed"]);
    await job.prints("up\nsecond\n");
    const { out } = await region.command("alloc", "template", "status", basename(job.folder).slice(0, 8));
    expect(out).toMatch(/Last Change += \w+ ago: vault.read\(secret\/asked\) changed/);
    expect(out).toMatch(/vault.read\(secret\/asked\) +current +version 2 +\w+ ago +read \w+ from now/);
    await vault.call("secret/data/asked", { data: { word: "third" } });
    const all = await region.command("alloc", "template", "render", "-job", "-json", "asked", "main");
    expect([all.code, Object.keys(JSON.parse(all.out) as object)]).toEqual([0, [basename(job.folder)]]);
    expect(job.read(OUT)).toBe("third\n");
  });
});

live("the instances of a task share their queries to Consul", async () => {
  const { region } = servers;
  const port = region.consul.ports.https.toString(16).toUpperCase().padStart(4, "0");
  const connections = (): number => readFileSync("/proc/net/tcp", "utf8").split(`:${port} 01 `).length - 1;
  const before = connections();
  const Templates = [
    { EmbeddedTmpl: '{{ range loop 20 }}{{ keyExists (print "shared/" .) }}{{ end }}', DestPath: "local/out" },
  ];
  await region.agent.call("/v1/jobs", scriptJob("shared", "exec sleep 600", { count: 4, task: { Templates } }));
  await until("four instances run", async () => {
    const allocs = await region.agent.call<AllocRow[]>("/v1/job/shared/allocations");
    return allocs.filter(({ ClientStatus }) => ClientStatus === "running").length === 4;
  });
  expect(connections()).toBeGreaterThanOrEqual(20);
  expect(connections() - before).toBeLessThan(40);
});

live("if the agent restarts while Consul is down, a task is notified only of data that has changed", async () => {
  const { region, vault } = servers;
  await Promise.all([region.putKey("steady", "same"), vault.call("kv/moving", { word: "before" })]);
  const steady = [
    '{{ key "steady" }} {{ timestamp }}',
    '{{ with pkiCert "pki/issue/any" "common_name=db" }}{{ .Cert }}{{ end }}',
    '{{ with secret "transit/encrypt/app" "plaintext=aGk=" }}{{ .Data.ciphertext }}{{ end }}',
  ].map((EmbeddedTmpl, index) => ({ EmbeddedTmpl, DestPath: `local/${index}`, ChangeMode: "restart" }));
  const moving = { EmbeddedTmpl: '{{ with secret "kv/moving" }}{{ .Data.word }}{{ end }}\n', ...SIGNAL };
  const job = await region.run("restarted", [...steady, moving], VAULT, PRINTS_ON_SIGNAL);
  await job.prints("up\n");
  const files = (): string[] => steady.map(({ DestPath }) => job.read(`main/${DestPath}`));
  const written = files();
  await region.consul.kill();
  await until("the key is stale", async () => (await region.status(job))[0]?.sources?.[0]?.state === "stale");
  await region.agent.kill();
  await vault.call("kv/moving", { word: "after" });
  await region.startAgent();
  await job.prints("up\nafter\n");
  await region.consul.run();
  await until("the key is read again", async () => (await region.status(job))[0]?.state === "current");
  expect([files(), job.read()]).toEqual([written, "up\nafter\n"]);
  expect((await job.events()).join("\n")).not.toContain("Restart");
});
