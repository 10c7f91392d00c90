import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Logger, ok, orThrow, Prng, Secret } from "#core/base";
import { Template } from "#core/model";
import { empty } from "#core/schema";
import { NodeTemplates } from "#client/template";
import { eventually, ManualTime } from "#test/clients";

const logger: Logger = { log: () => undefined, child: () => logger };

/** The templates of a node whose server answers only when the test says so. */
class TestNode {
  readonly time = new ManualTime();
  readonly requests: { readonly path: string; answer(body: unknown): void }[] = [];
  readonly lines: string[] = [];
  /** Each reading of the clock adds this much, so that all work appears to be slow. */
  costMs = 0;
  #spentMs = 0;
  readonly #templates: NodeTemplates;

  constructor(bytesMax = 2 ** 30) {
    this.#templates = new NodeTemplates({
      bytesMax,
      settings: { wait: { minMs: 0, maxMs: 0 } },
      region: "global",
      clock: { nowMs: () => 1, monotonicMs: () => this.time.monotonicMs() + (this.#spentMs += this.costMs) },
      timers: this.time,
      random: new Prng(1),
      logger,
      credentials: { nodeId: "n", secretId: new Secret("s") },
      readApi: (path) =>
        new Promise((resolve) => {
          this.requests.push({ path, answer: (body) => resolve(ok({ text: JSON.stringify(body), index: 1 })) });
        }),
    });
  }

  async run(namespace: string, sources: readonly string[], block: Partial<Template> = {}) {
    const folder = mkdtempSync(join(tmpdir(), "drover-node-templates-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    mkdirSync(join(folder, "local"));
    const put = (content: string): void => {
      for (let index = 0; index < 10; index++) writeFileSync(join(folder, `local/${index}`), content);
    };
    put("a");
    const tell = (line: string): void => void this.lines.push(`${namespace}: ${line}`);
    const ignore = (): void => undefined;
    const allocation = { id: "a", namespace, jobId: "j", taskGroup: "g" };
    const prepared = await this.#templates.prepare(
      { allocation, task: { name: "t" }, consul: () => ({ [Symbol.dispose]: ignore }), vault: undefined },
      {
        templates: sources.map((embeddedTmpl, at) => empty(Template, { embeddedTmpl, destPath: `out${at}`, ...block })),
        taskDirectory: folder,
        sharedDirectory: folder,
        environment: {},
        observer: {
          ready: () => tell("ready"),
          restart: () => tell("restart"),
          failed: tell,
          signal: ignore,
          runScript: ignore,
          missing: ignore,
          warn: ignore,
        },
      },
    );
    const templates = orThrow(prepared);
    onTestFinished(() => templates.stop());
    templates.start();
    const sourcesNow = () => templates.status("t")[0]?.sources ?? [];
    return { templates, put, sources: sourcesNow, output: () => readFileSync(join(folder, "out0"), "utf8") };
  }

  async until(isDone: () => boolean): Promise<void> {
    await eventually("the templates", () => this.time.pass(0).then(isDone));
  }
}

test("a flood of queries is limited, and does not delay the query of another namespace", async () => {
  const node = new TestNode();
  const flood = await node.run("evil", ['{{ range loop 100 }}{{ nomadService (print "s" .) }}{{ end }}']);
  const good = await node.run("good", ['{{ nomadService "web" }}']);
  await node.until(() => good.sources().length > 0);
  await node.time.pass(0);
  expect(node.requests.length).toBe(16);
  for (const request of node.requests.splice(0)) request.answer([]);
  await node.time.pass(25);
  expect(node.requests[1]?.path).toContain("namespace=good");
  flood.templates.stop();
  for (const request of node.requests.splice(0)) request.answer([]);
  await node.time.pass(100);
  expect(node.requests).toEqual([]);
});

test("a first read does not wait for the polls of its namespace", async () => {
  const node = new TestNode();
  await node.run("one", ['{{ range loop 30 }}{{ nomadService (print "s" .) }}{{ end }}']);
  await node.until(() => node.requests.length > 0);
  for (let round = 0; round < 4; round++) {
    for (const request of node.requests.splice(0)) request.answer([]);
    await node.time.pass(25);
  }
  await node.time.pass(15_000);
  expect(node.requests.length).toBe(16);
  await node.run("one", ['{{ nomadService "web" }}']);
  await node.until(() => node.requests.some(({ path }) => path.includes("/web")));
});

test("slow checks of files are spread over several turns", async () => {
  const node = new TestNode();
  const task = await node.run("one", ['{{ range loop 10 }}{{ file (print "local/" .) }}{{ end }}']);
  await node.until(() => node.lines.length > 0);
  const changed = (): number => task.sources().filter(({ version }) => version === "answer 2").length;
  task.put("bb");
  node.costMs = 10;
  await node.time.pass(2000);
  expect(changed()).toBe(1);
  await node.time.pass(1000);
  expect(changed()).toBe(10);
});

test("an answer that many watches share is handed out over several turns", async () => {
  const node = new TestNode();
  const task = await node.run("one", ['{{ range loop 10 }}{{ nomadService (print "t" . ".web") }}{{ end }}']);
  await node.until(() => node.requests.length > 0);
  const answered = (): number => task.sources().filter(({ version }) => version !== "").length;
  node.costMs = 10;
  node.requests[0]?.answer([]);
  await node.time.pass(0);
  expect(answered()).toBe(1);
  await node.time.pass(1000);
  expect(answered()).toBe(10);
});

test("namespaces take turns in the worker", async () => {
  const node = new TestNode();
  await Promise.all([...Array<string>(8).fill("evil"), "good"].map((namespace) => node.run(namespace, ["x"])));
  await node.until(() => node.lines.length === 9);
  expect(node.lines.indexOf("good: ready")).toBe(2);
});

const ofLength = (length: number): string[] => [`{{ sprig_repeat ${length} "a" }}`];

test("a node that runs out of memory for templates fails a task of the namespace that holds the most", async () => {
  const node = new TestNode(1_000_000);
  for (let count = 0; count < 4; count++) await node.run("evil", ofLength(200_000));
  await node.until(() => node.lines.length === 4);
  await node.run("good", ofLength(300_000));
  await node.until(() => node.lines.includes("good: ready"));
  expect(node.lines.slice(4)).toEqual([expect.stringMatching(/^evil: .* more than 1000000 bytes/), "good: ready"]);
});

test("a task that ends gives its memory back", async () => {
  const node = new TestNode(1_000_000);
  for (let count = 1; count <= 3; count++) {
    const task = await node.run("one", ofLength(600_000));
    await node.until(() => node.lines.length >= count);
    task.templates.stop();
  }
  expect(node.lines).toEqual(Array(3).fill("one: ready"));
});

test("the dependencies of templates without output count towards the limit of their task", async () => {
  const node = new TestNode();
  const source = '{{ $x := sprig_repeat 2000 "a" }}{{ range loop 1100 }}{{ key (print $x .) }}{{ end }}';
  await node.run("one", Array<string>(5).fill(source));
  await node.until(() => node.lines.length > 0);
  expect(node.lines[0]).toContain("paths and parameters");
});

test("the number of templates of a task is limited", async () => {
  await expect(new TestNode().run("one", Array<string>(1025).fill("x"))).rejects.toThrow("at most 1024 templates");
});

test("changes during a splay do not pile up", async () => {
  const node = new TestNode();
  const task = await node.run("one", ['{{ file "local/0" }}'], { splayNs: 1e9 });
  await node.until(() => node.lines.length > 0);
  for (const content of ["bb", "ccc", "dddd"]) {
    task.put(content);
    await task.templates.renderNow("t");
    expect(task.output()).toBe(content);
  }
  await node.time.pass(1000);
  expect(node.lines).toEqual(["one: ready", "one: restart"]);
});

test("the status hides names altogether if removing the secrets from them would take too long", async () => {
  const node = new TestNode();
  const keys = '{{ range loop 20 }}{{ key (print (sprig_repeat 2000 "a") .) }}{{ end }}';
  const task = await node.run("one", [`{{ nomadVar "v" }}${keys}`]);
  await node.until(() => node.requests.length > 0);
  const Items = Object.fromEntries(Array.from({ length: 2000 }, (_, at) => [`k${at}`, `aaaa${at}baaaa`]));
  const times = { CreateIndex: 1, ModifyIndex: 1, CreateTime: 0, ModifyTime: 0 };
  node.requests[0]?.answer({ Namespace: "one", Path: "v", Items, ...times });
  await node.time.pass(0);
  expect(task.sources().every(({ name }) => name === "[redacted]")).toBe(true);
});
