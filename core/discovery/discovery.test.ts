import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import { Prng } from "#core/base";
import {
  AllocatedResources,
  Allocation,
  AllocDeploymentStatus,
  Service,
  ServiceRegistration,
  type TaskGroup,
} from "#core/model";
import { AllocMachine, type TaskInput, taskSpec } from "#core/runner";
import { empty } from "#core/schema";
import { chooseInstances } from "#core/values";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { offeredServices, parseChoice, type Serving, servingNow } from "./mod.ts";

const native = (known: Partial<Service>): Service => empty(Service, { provider: "nomad", portLabel: "http", ...known });
const port = { label: "http", value: 20_000, to: 0, hostIp: "10.0.0.1", ignoreCollision: false };
const allocation = empty(Allocation, {
  id: "a",
  allocatedResources: empty(AllocatedResources, { shared: { networks: null, diskMb: 0, ports: [port] } }),
});

function offered(group: Partial<TaskGroup>, serving: Serving, known: Partial<Allocation> = {}) {
  return offeredServices({
    allocation: { ...allocation, ...known },
    group: sampleGroup(group),
    serving,
    nodeAddress: "10.0.0.9",
    resolve: (text, owner) => text.replace("${OWNER}", owner ?? "group"),
  });
}

describe("an offered service", () => {
  const everything: Serving = { group: true, tasks: ["main"] };

  test("has the address of its port, and its name and tags are interpolated for its group or task", () => {
    const services = [native({ name: "web-${OWNER}", tags: ["of-${OWNER}"] })];
    expect(offered({ services, tasks: [sampleTask({ services })] }, everything)).toMatchObject([
      { key: "group-web-web-group-http", name: "web-group", tags: ["of-group"], address: "10.0.0.1", port: 20_000 },
      { key: "main-web-main-http", name: "web-main", tags: ["of-main"], address: "10.0.0.1", port: 20_000 },
    ]);
  });

  test("may have a number as its port, an address of its own, or no port", () => {
    const services = [
      native({ portLabel: "8080" }),
      native({ address: "web.example.com" }),
      native({ portLabel: "" }),
      native({ portLabel: "unknown" }),
    ];
    expect(offered({ services }, everything).map((service) => `${service.address} ${service.port}`)).toEqual([
      "10.0.0.9 8080",
      "web.example.com 20000",
      "10.0.0.9 0",
    ]);
  });

  test("cannot have a port above 65535", () => {
    const withPort = (portLabel: string) => offered({ services: [native({ portLabel })] }, everything);
    expect(withPort("65535")).toMatchObject([{ port: 65_535 }]);
    for (const label of ["65536", "808080"])
      expect(() => withPort(label)).toThrow(`port ${label} cannot be greater than 65535`);
  });

  test("has its canary tags, if any, while the allocation is a canary", () => {
    const services = [native({ tags: ["live"], canaryTags: ["trial"] }), native({ tags: ["live"] })];
    const canary = { deploymentStatus: empty(AllocDeploymentStatus, { canary: true }) };
    expect(offered({ services }, everything, canary).map(({ tags }) => tags)).toEqual([["trial"], ["live"]]);
    expect(offered({ services }, everything).map(({ tags }) => tags)).toEqual([["live"], ["live"]]);
  });

  test("is left out while its group or task is not serving, or if another provider registers it", () => {
    const services = [native({ name: "web" }), empty(Service, { name: "consul", provider: "consul" })];
    const tasks = [sampleTask({ services: [native({ name: "admin" })] })];
    const names = (serving: Serving) => offered({ services, tasks }, serving).map(({ name }) => name);
    expect(names({ group: true, tasks: [] })).toEqual(["web"]);
    expect(names({ group: false, tasks: ["main"] })).toEqual(["admin"]);
  });
});

test("services of a task answer while it runs, and those of the group until the allocation is stopped", () => {
  const task = sampleTask();
  const group = sampleGroup({
    tasks: [task, sampleTask({ name: "second" })],
    restartPolicy: { attempts: 3, intervalNs: 60e9, delayNs: 1e9, mode: "fail", renderTemplates: false },
  });
  const limits = { maxKillTimeoutNs: 1e9, defaultKillSignal: "SIGINT", localTimeZone: () => "UTC" };
  const specs = (group.tasks ?? []).map((each) => taskSpec(sampleJob(), group, each, limits));
  const machine = new AllocMachine(specs, { shutdownDelayNs: 5e9, maxRunDurationNs: 0 }, new Prng(1), 0);
  const seen: string[] = [];
  const note = (what: string): void => {
    const { group: ofGroup, tasks } = servingNow(machine);
    seen.push(`${what}: ${[...(ofGroup ? ["group"] : []), ...tasks].join(" ") || "nothing"}`);
  };
  const feed = (name: string, kind: string): void => {
    const exit = { code: 1, signal: 0, oomKilled: false };
    machine.step(name, { kind, run: machine.task(name)?.run, exit } as unknown as TaskInput, 1000);
  };
  machine.begin(1);
  for (const name of ["main", "second"]) {
    feed(name, "prepared");
    feed(name, "started");
    note(`${name} starts`);
  }
  feed("main", "exited");
  note("main waits for its restart");
  machine.stop(false, 2000);
  note("the allocation is stopped");
  expect(seen).toEqual([
    "main starts: main",
    "second starts: group main second",
    "main waits for its restart: group second",
    "the allocation is stopped: nothing",
  ]);
});

describe("a choice among instances", () => {
  const instances = Array.from({ length: 20 }, (_, at) => empty(ServiceRegistration, { id: `instance-${at}` }));
  const hash = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
  const idsFor = (key: string, from = instances) => chooseInstances(from, { count: 2, key }, hash).map(({ id }) => id);

  test("is the same for the same key, and differs between keys", () => {
    expect(idsFor("a")).toEqual(idsFor("a", instances.toReversed()));
    const chosen = Array.from({ length: 100 }, (_, key) => idsFor(`key-${key}`)[0]);
    expect(new Set(chosen).size).toBeGreaterThan(15);
  });

  test("changes only if a chosen instance disappears", () => {
    const [first, second] = idsFor("a");
    const without = (gone?: string) => instances.filter(({ id }) => id !== gone);
    const other = instances.find(({ id }) => id !== first && id !== second);
    expect(idsFor("a", without(other?.id))).toEqual([first, second]);
    expect(idsFor("a", without(first))[0]).toBe(second);
  });

  test("is written as a number and a key", () => {
    expect(parseChoice("2|a|b")).toEqual({ ok: true, value: { count: 2, key: "a|b" } });
    for (const wrong of ["", "two|a", "-1|a", "2"]) expect(parseChoice(wrong).ok).toBe(false);
  });
});
