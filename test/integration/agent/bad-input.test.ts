/** These tests check that every mistake of a user leads to one clear error, and that the agent continues to run. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, type AllocRow, drover, eventLines, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-bad-input-"));
let agent: AgentProcess;

beforeAll(async () => {
  agent = await AgentProcess.start(["-dev"], folder);
});

afterEach(async () => {
  expect(agent.isAlive).toBe(true);
  expect(await agent.call("/v1/status/leader")).toMatch(/:\d+$/);
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const put = (path: string, body: string) => fetch(agent.address + path, { method: "PUT", body });

/** Returns the events of a job's only allocation once it has failed. */
async function failureOf(id: string): Promise<string[]> {
  return until(`${id} fails`, async () => {
    const [alloc] = await agent.call<AllocRow[]>(`/v1/job/${id}/allocations`);
    return alloc?.ClientStatus === "failed" && eventLines(alloc);
  });
}

describe("a job file", () => {
  test("is refused with the location of every mistake if it cannot be parsed, and nothing is registered", async () => {
    writeFileSync(
      join(folder, "broken.hcl"),
      'job "x" {\n  group "g" {\n    count = = 2\n    task "t" {\n      driver "raw_exec"\n    }\n  }\n}\n',
    );
    const { code, out } = await drover(["job", "run", "broken.hcl"], folder, agent.address);
    expect(code).toBe(1);
    expect(out).toMatch(/broken\.hcl line 3/);
    expect(out).toMatch(/\^/);
    expect(await agent.call("/v1/jobs?prefix=x")).toEqual([]);
  });

  test("is named in the error if it does not exist", async () => {
    const { code, out } = await drover(["job", "run", "nowhere.hcl"], folder, agent.address);
    expect([code, out]).toEqual([1, expect.stringContaining("nowhere.hcl: no such file or directory")]);
  });
});

describe("a job", () => {
  test("is refused if it is too large, and the error names the limit", async () => {
    const job = scriptJob("huge", "true", { task: { Env: { BIG: "x".repeat(2_000_000) } } });
    const answer = await put("/v1/jobs", JSON.stringify(job));
    expect([answer.status, await answer.text()]).toEqual([
      413,
      "the write is larger than 1 MiB, the maximum size of a log entry",
    ]);
  });

  test("keeps a number in its config that is too large for a double", async () => {
    const job = scriptJob("vast", "true", { task: { Config: { command: "/bin/true", args: ["NUMBER"] } } });
    expect((await put("/v1/jobs", JSON.stringify(job).replace('"NUMBER"', "1e999"))).status).toBe(200);
    expect(await (await fetch(`${agent.address}/v1/job/vast`)).text()).toContain('"args":[1e999]');
  });

  test("may have an id in any language, and lists of jobs can still be read page by page", async () => {
    for (const id of ["page-1", "page-世界"])
      expect((await put("/v1/jobs", JSON.stringify(scriptJob(id, "true")))).status).toBe(200);
    const first = await fetch(`${agent.address}/v1/jobs?prefix=page&per_page=1`);
    const token = Buffer.from(first.headers.get("x-nomad-nexttoken") ?? "", "latin1").toString("utf8");
    expect([first.status, token]).toEqual([200, "default.page-世界"]);
    const next = await agent.call(`/v1/jobs?prefix=page&next_token=${encodeURIComponent(token)}`);
    expect(next).toMatchObject([{ ID: "page-世界" }]);
  });

  test.each(["constructor", "__proto__", "a/versions", "x/plan", "\ufeffx", "%2F", "?a=b#c"])(
    "named %j can be read and removed, whatever its groups are called",
    async (id) => {
      await agent.call("/v1/jobs", scriptJob("x", "true"));
      await agent.call("/v1/jobs", scriptJob(id, "true", { group: { Name: id.replace("/", "-") } }));
      const path = `/v1/job/${encodeURIComponent(id)}`;
      expect(await agent.call(path)).toMatchObject({ ID: id, Version: 0 });
      for (const part of ["scale", "versions?diffs=true", "summary", "allocations"])
        await agent.call(`${path}/${part}`);
      await agent.call(`${path}?purge=true`, undefined, "DELETE");
      expect((await fetch(agent.address + path)).status).toBe(404);
      expect(await agent.call("/v1/job/x")).toMatchObject({ ID: "x", Stop: false });
    },
  );

  test("is refused if its id would not fit into the path of a request", async () => {
    const answer = await put("/v1/jobs", JSON.stringify(scriptJob("x".repeat(1001), "true")));
    expect([answer.status, await answer.text()]).toEqual([
      500,
      expect.stringContaining("it has 1001 characters, but at most 1000 are allowed"),
    ]);
  });

  test("is refused if it has too many instances", async () => {
    const answer = await put("/v1/jobs", JSON.stringify(scriptJob("many", "true", { count: 60_000 })));
    expect([answer.status, await answer.text()]).toEqual([500, expect.stringMatching(/count.*50000|50000.*count/i)]);
  });

  test("is refused if it asks for the same static port twice", async () => {
    const port = (label: string) => ({ Label: label, Value: 18_099 });
    const answer = await put(
      "/v1/jobs",
      JSON.stringify(scriptJob("ports", "true", { group: { Networks: [{ ReservedPorts: [port("a"), port("b")] }] } })),
    );
    expect([answer.status, await answer.text()]).toEqual([500, expect.stringContaining("18099")]);
  });

  test("fails if its command does not exist, and the error names the command", async () => {
    await agent.call(
      "/v1/jobs",
      scriptJob("missing", "", { type: "batch", task: { Config: { command: "/no/such/binary" } } }),
    );
    expect((await failureOf("missing")).join("\n")).toMatch(/Driver Failure: .*\/no\/such\/binary/);
  });

  test("fails if its command is not executable, and the error names the command", async () => {
    writeFileSync(join(folder, "plain.txt"), "not a program", { mode: 0o644 });
    await agent.call(
      "/v1/jobs",
      scriptJob("locked", "", { type: "batch", task: { Config: { command: join(folder, "plain.txt") } } }),
    );
    expect((await failureOf("locked")).join("\n")).toMatch(/plain\.txt/);
  });
});

describe("a request", () => {
  test.each([
    ["that is not JSON", "/v1/jobs", 'job "x" {}', 400, "invalid character 'j' looking for beginning of value"],
    ["without a body", "/v1/jobs", "", 400, "Request body is empty"],
    ["without a job", "/v1/jobs", "{}", 400, "Job must be specified"],
    ["with a wrong method", "/v1/nodes", "{}", 405, "Invalid method"],
    ["for an unknown route", "/v1/weather", "{}", 404, ""],
  ])("%s is answered with the reason", async (_, path, body, status, text) => {
    const answer = await put(path, body);
    expect([answer.status, await answer.text()]).toEqual([status, text]);
  });

  test("for an unknown route is told where the endpoints are listed", async () => {
    expect((await put("/v1/weather", "{}")).headers.get("x-drover-hint")).toContain("/v1/openapi.json");
  });

  test("with a field of the wrong type gets an error that names the field", async () => {
    const answer = await put("/v1/jobs", '{"Job": {"ID": "x", "Priority": "high"}}');
    expect([answer.status, await answer.text()]).toEqual([
      400,
      "Job.Priority: expected a whole number, found a string",
    ]);
    expect(answer.headers.get("x-drover-hint")).toContain("Job.Priority");
  });
});

test("a client that hangs up during a log stream causes no error in the agent's log", async () => {
  await agent.call("/v1/jobs", scriptJob("talker", "while true; do echo tick; sleep 0.05; done"));
  const id = await until(
    "talker runs",
    async () =>
      (await agent.call<AllocRow[]>("/v1/job/talker/allocations")).find((alloc) => alloc.ClientStatus === "running")
        ?.ID,
  );
  const { hostname, port } = new URL(agent.address);
  for (let round = 0; round < 20; round++) {
    await new Promise<void>((resolve) => {
      const socket = connect(Number(port), hostname, () => {
        socket.write(
          `GET /v1/client/fs/logs/${id}?task=main&type=stdout&follow=true HTTP/1.1\r\nHost: localhost\r\n\r\n`,
        );
        socket.once("data", () => socket.destroy());
      });
      socket.once("close", () => resolve());
    });
  }
  expect(agent.output).not.toMatch(/ERROR/);
});

const isRoot = process.getuid?.() === 0;

test.skipIf(!isRoot && !process.env["CI"])("a full disk fails the task with the reason", async () => {
  const disk = join(folder, "small");
  mkdirSync(disk);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", disk]);
  writeFileSync(join(folder, "full.hcl"), `client {\n  alloc_dir = "${disk}"\n}\n`);
  const small = await AgentProcess.start(["-dev", "-config", "full.hcl"], folder);
  try {
    writeFileSync(join(disk, "ballast"), Buffer.alloc(15.9 * 1024 * 1024));
    await small.call(
      "/v1/jobs",
      scriptJob("full", "head -c 4000000 /dev/zero > local/file && echo written", { type: "batch" }),
    );
    const alloc = await until("the task fails", async () => {
      const [found] = await small.call<AllocRow[]>("/v1/job/full/allocations");
      return found?.ClientStatus === "failed" && found;
    });
    expect(eventLines(alloc).join("\n")).toMatch(/no space left|ENOSPC|Exit Code: [1-9]/i);
    expect(await small.call("/v1/status/leader")).toMatch(/:\d+$/);
  } finally {
    await small.stop();
    execFileSync("umount", [disk]);
  }
});

test("a mesh proxy refuses an unknown log level", async () => {
  const { code, out } = await drover(
    ["mesh", "proxy", "-sidecar-for", "web", "-log-level", "shout"],
    folder,
    agent.address,
  );
  expect([code, out]).toEqual([1, expect.stringContaining('-log-level "shout" is not one of')]);
});

test("an agent refuses -meta without a value", async () => {
  const { code, out } = await drover(["agent", "-meta", "rack"], folder, agent.address);
  expect([code, out]).toEqual([1, expect.stringContaining('-meta "rack" must have the form name=value')]);
});

test("a check-and-set index that no log can reach is refused", async () => {
  const answer = await put("/v1/operator/scheduler/configuration?cas=9007199254740993", "{}");
  expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("Error parsing cas value")]);
});
