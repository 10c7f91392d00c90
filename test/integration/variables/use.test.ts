import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, freePorts, killStrays, until, WatchedJob } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-variables-"));
const nodeData = join(folder, "node");
let server: AgentProcess;
let node: AgentProcess;

const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
const read = (name: string) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), "utf8") : "");
const command = (...args: string[]) => drover(args, folder, server.address);
const put = (path: string, Items: object) => server.call(`/v1/var/${path}`, { Items });
const run = (id: string, script: string, task: object) => WatchedJob.run(server, nodeData, id, script, { task });
const template = (EmbeddedTmpl: string, more = {}) => ({
  Templates: [{ EmbeddedTmpl, DestPath: "local/out", Splay: 0, ...more }],
});
const secret = (Path: string, more = {}) => ({
  Secrets: [{ Name: "db", Provider: "nomad", Path, ...more }],
  Env: { WORD: "${secret.db.word}" },
});

async function startNode(): Promise<void> {
  node = await AgentProcess.start(["-config", "node.hcl", "-data-dir", nodeData], folder);
}

beforeAll(async () => {
  const ports = await freePorts();
  write("server.hcl", "server { enabled = true }");
  write(
    "node.hcl",
    `client {
      enabled = true
      servers = ["127.0.0.1:${ports.rpc}"]
      gc_disk_usage_threshold = 100
      template {
        wait {
          min = "10ms"
          max = "1s"
        }
      }
    }
    plugin "raw_exec" {
      config { enabled = true }
    }`,
  );
  server = await AgentProcess.start(
    ["-config", "server.hcl", "-data-dir", join(folder, "server")],
    folder,
    ports,
    "health",
  );
  await startNode();
});

afterAll(async () => {
  await node.stop();
  await server.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const TEAM_JOB = `job "team" {
  namespace = "team"
  type = "batch"
  task "main" {
    driver = "raw_exec"
    secret "db" {
      provider = "nomad"
      path = "shared"
    }
    template {
      data = "{{ (nomadVar \\"shared\\").word }}"
      destination = "local/out"
    }
    config {
      command = "/bin/sh"
      args = ["-c", "echo \${secret.db.word} $(cat local/out)"]
    }
  }
}`;

describe.concurrent("variables", () => {
  test("restart a task when they change", async () => {
    await put("changing", { word: "one" });
    const job = await run(
      "changing",
      "echo $WORD; exec sleep 600",
      template('WORD={{ (nomadVar "changing").word | toJSON }}', { Envvars: true }),
    );
    await job.prints("one\n");
    await put("changing", { word: 'a "second" one' });
    await job.prints('one\na "second" one\n');
  });

  test("appear in and disappear from templates", async () => {
    const source =
      '{{ nomadVarExists "list/a" }} {{ nomadVarExists "../jobs" }} [{{ range nomadVarList "list/" }}{{ .Path }}={{ (nomadVar .Path).word }}{{ end }}]';
    const job = await run("listing", "exec sleep 600", template(source, { ChangeMode: "noop" }));
    await job.prints("false false []", "main/local/out");
    await put("list/a", { word: "here" });
    await job.prints("true false [list/a=here]", "main/local/out");
    await command("var", "purge", "list/a");
    await job.prints("false false []", "main/local/out");
  });

  test("come from the namespace of the job, even if another namespace has the same template", async () => {
    await fetch(`${server.address}/v1/namespace/team`, { method: "PUT", body: '{"Name": "team"}' });
    await Promise.all([put("shared", { word: "public" }), put("shared?namespace=team", { word: "private" })]);
    await (await run("public", "cat local/out", template('{{ (nomadVar "shared").word }}'))).prints("public");
    write("team.hcl", TEAM_JOB);
    expect(await command("job", "run", "-detach", "team.hcl")).toMatchObject({ code: 0 });
    const { ID } = await until(
      "the job is placed",
      async () => (await server.call<AllocRow[]>("/v1/job/team/allocations?namespace=team"))[0],
    );
    expect(await until("the task prints", () => read(`node/alloc/${ID}/alloc/logs/main.stdout.0`) || undefined)).toBe(
      "private private\n",
    );
  });

  test.each([
    ["foreign-template", template('{{ nomadVar "shared@team" }}'), "only the variables of its own namespace"],
    ["foreign-secret", secret("shared", { Config: { namespace: "team" } }), "only the variables of its own namespace"],
    ["missing-item", secret("missing-item"), 'secret "db" has no item "word"'],
    ["misspelled", secret("misspelled", { Name: "bd" }), 'the task has no secret block "db"'],
  ])("that a task cannot read fail its job, which reports why (%s)", async (id, task, reason) => {
    await put(id, { other: "item" });
    const job = await run(id, "true", task);
    await job.reports(reason);
    expect(await job.ends()).toBe("failed");
  });

  test("keep a task waiting until they exist", async () => {
    const job = await run("waiting", "echo $WORD", secret("nomad/jobs/${NOMAD_JOB_ID}"));
    await job.reports('Missing: variable nomad/jobs/waiting@default for secret "db"');
    await put("nomad/jobs/waiting", { word: "late" });
    await job.prints("late\n");
  });

  test.each(["vars", "var/shared"])("are refused to an unknown node at /v1/%s", async (path) => {
    expect((await fetch(`${server.address}/v1/${path}`, { headers: { "X-Drover-Node": "a:b" } })).status).toBe(403);
  });

  test.each(["var/empty", "operator/keyring/rotate?publish_time=9999999999999999999"])(
    "cause no internal error with a bad request to /v1/%s",
    async (path) => {
      expect((await fetch(`${server.address}/v1/${path}`, { method: "PUT", body: "null" })).status).toBe(400);
    },
  );

  test("can be filtered", async () => {
    await Promise.all([put("filter/db", { a: "b" }), put("filter/web", { a: "b" })]);
    expect(await server.call('/v1/vars?filter=VariableMetadata.Path matches "r/db$"')).toMatchObject([
      { Path: "filter/db" },
    ]);
  });

  test.each(["hcl", "json"])("can be printed as %s and written back with check-and-set", async (format) => {
    const items = { "odd key": '${a} $${b} %{c} "\\b\b\n€😀', ["__proto__"]: "" };
    await put(format, items);
    write(format, (await command("var", "get", "-out", format, format)).out);
    expect(await command("var", "put", `@${format}`, "added=a=b")).toMatchObject({ code: 0 });
    const { Items } = await server.call<{ Items: object }>(`/v1/var/${format}`);
    expect(new Map(Object.entries(Items))).toEqual(new Map(Object.entries({ ...items, added: "a=b" })));
    expect((await command("var", "put", `@${format}`)).out).toContain("Check-and-Set conflict");
  });

  test("can store job templates for `job init`", async () => {
    write("stored.hcl", TEAM_JOB);
    await command("var", "put", "nomad/job-templates/team", "template=@stored.hcl");
    expect((await command("job", "init", "-list-templates")).out).toContain("\n  team\n");
    await command("job", "init", "-template", "team", "copy.hcl");
    expect(read("copy.hcl")).toBe(TEAM_JOB);
  });

  test("let commands run one after another with `var lock`", async () => {
    const script = "echo in >> turns; until [ -e go ]; do sleep 0.1; done; echo out >> turns; exit 7";
    const both = [1, 2].map(() => command("var", "lock", "-ttl", "5m", "turns", script));
    await until("one command runs", () => read("turns") !== "");
    expect(await command("var", "lock", "-early-return", "turns", "true")).toMatchObject({
      code: 1,
      out: expect.stringContaining("is locked"),
    });
    write("go", "");
    expect(await Promise.all(both)).toMatchObject([{ code: 7 }, { code: 7 }]);
    expect(read("turns")).toBe("in\nout\nin\nout\n");
  });

  test("stop a command and its children when its lock is lost", async () => {
    const holder = command(
      "var",
      "lock",
      "-ttl",
      "10s",
      "-delay",
      "200ms",
      "lost",
      "trap '' TERM; echo yes > held; sleep 600 & wait",
    );
    await until("the command runs", () => read("held") !== "");
    await server.call("/v1/var/lost?lock-release", await server.call("/v1/var/lost"));
    // The result arrives only after `sleep` has exited too, because `sleep` holds the same output pipe open.
    expect(await holder).toMatchObject({ code: 1, out: expect.stringContaining("the command was stopped") });
  });
});

test("a restarted client knows the tokens and secrets of a running task without keeping secrets on disk", async () => {
  const word = "kept-only-in-memory";
  await put("takeover", { word, round: "1" });
  const source = '{{ env "WORD" | toUpper }} {{ (nomadVar "takeover").round }} {{ env "NOMAD_TOKEN" }}';
  const job = await run("takeover", "echo started; exec sleep 600", {
    ...secret("takeover"),
    Identity: { Env: true, File: true },
    ...template(source, { ChangeMode: "noop" }),
  });
  await job.prints("started\n");
  await node.kill();
  expect(spawnSync("grep", ["-rl", word, nodeData], { encoding: "utf8" })).toMatchObject({ status: 1, stdout: "" });
  await put("takeover", { word, round: "2" });
  await startNode();
  await job.prints(`${word.toUpperCase()} 2`, "main/local/out");
  expect(job.read("main/local/out").split(" ")[2]).toBe(job.read("main/secrets/nomad_token"));
  expect(job.read()).toBe("started\n");
});

test("a restarted client updates the templates of a running task whose secret is gone, except those that read it", async () => {
  await Promise.all([put("gone", { word: "one" }), put("stays", { round: "1" })]);
  const round = '{{ (nomadVar "stays").round }}';
  const Templates = [
    { EmbeddedTmpl: round, DestPath: "local/plain", ChangeMode: "noop" },
    { EmbeddedTmpl: `${round} {{ mustEnv "WORD" }}`, DestPath: "local/secret", ChangeMode: "noop" },
  ];
  const job = await run("gone", "echo started; exec sleep 600", { ...secret("gone"), Templates });
  await job.prints("started\n");
  await node.kill();
  await Promise.all([command("var", "purge", "gone"), put("stays", { round: "2" })]);
  await startNode();
  await job.prints("2", "main/local/plain");
  await job.reports("Missing: env(WORD)");
  expect(job.read("main/local/secret")).toBe("1 one");
  await put("gone", { word: "two" });
  await job.prints("2 two", "main/local/secret");
  expect(job.read()).toBe("started\n");
});

// This test kills the server, so it must be the last one.
test("a task restarts with its previous secret if no server answers, but not if the variable was deleted", async () => {
  await put("outage", { word: "one" });
  const script = "echo $WORD; until [ -e quit ]; do sleep 0.2; done; rm quit; exit 1";
  const group = { RestartPolicy: { Attempts: 9, Interval: 600e9, Delay: 1e8, Mode: "fail" } };
  const job = await WatchedJob.run(server, nodeData, "outage", script, { task: secret("outage"), group });
  const crash = () => writeFileSync(join(job.folder, "main/quit"), "");
  await job.prints("one\n");
  await command("var", "purge", "outage");
  crash();
  await job.reports("Missing: variable outage@default");
  await put("outage", { word: "two" });
  await job.prints("one\ntwo\n");
  await server.kill();
  crash();
  await until("the task restarts", () => job.read() === "one\ntwo\ntwo\n");
});
