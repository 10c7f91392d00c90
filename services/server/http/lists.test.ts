import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { CallerQuota } from "#core/api";
import { Prng } from "#core/base";
import { AllocationDetails, type Job, PeriodicConfig, StoredVariable, TaskState } from "#core/model";
import { empty } from "#core/schema";
import { uuidWordsAt, Watches } from "#core/store";
import { encodeBinary, indentJson } from "#core/wire";
import { realTimers } from "#test/clients";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import { YieldQueue } from "./json-list.ts";
import type { HttpPorts } from "./ports.ts";
import { HttpServer } from "./server.ts";
import { Wakeups } from "./wakeups.ts";

const ALLOCATIONS = 100_000;
/** The number of allocations that one log entry creates. */
const PER_ENTRY = 500;
const LENGTH_MAX = 256 * 1024 * 1024;

interface Answer {
  readonly ids: readonly string[];
  readonly token: string | null;
}

const random = new Prng(7);
const region = regionBook([sampleNode(1)], [sampleJob(), sampleJob({ id: "other" })]);
const { store } = region;

/** Adds allocations that are like the first one of a job. */
function copyAllocations(count: number, jobId: string): void {
  const { allocations } = store;
  const { columns } = allocations;
  const [first] = region.slots(jobId) as [number];
  const own = allocations.bytes.get(columns.own.get(first)).slice();
  for (let made = 1, index = store.lastIndex; made < count; made++) {
    if (made % PER_ENTRY === 1) store.begin(++index);
    store.placeAllocation({
      id: uuidWordsAt(random.bytes(16), 0),
      nameIndex: made,
      node: columns.node.get(first),
      version: allocations.versions.useAgain(columns.version.get(first)),
      evaluation: allocations.evaluations.useAgain(columns.evaluation.get(first)),
      deployment: allocations.deployments.useAgain(columns.deployment.get(first)),
      metric: allocations.metrics.useAgain(columns.metric.get(first)),
      own,
      timeMs: index,
    });
  }
}

const lengths = new CallerQuota(LENGTH_MAX);
const parked = new CallerQuota(10);
const watches = new Watches();
const server = new HttpServer({
  state: {
    store: () => store,
    watches,
    current: async () => ({ ok: true, value: undefined }),
    contact: () => ({ knownLeader: true, lastContactMs: 0 }),
  },
  route: { isAlone: true, atEndOfTerm: () => () => undefined },
  clients: { ownNodeId: () => undefined },
  region: "global",
  sharedRules: { authority: { authoritativeRegion: "global" } },
  hostNames: { own: [], allowed: [] },
  connectionsPerAddress: 0,
  parked,
  listLengths: lengths,
  yieldQueue: new YieldQueue(),
  wakeups: new Wakeups(),
  timers: realTimers,
  responseHeaders: {},
} as unknown as HttpPorts);
let port = 0;

beforeAll(async () => {
  for (const jobId of ["web", "other"]) region.run({ jobId });
  copyAllocations(ALLOCATIONS - 1000, "web");
  copyAllocations(1000, "other");
  const listening = await server.listen("127.0.0.1", 0);
  port = listening.ok ? listening.value : 0;
});
afterAll(() => server.close());
beforeEach(() => vi.restoreAllMocks());

async function list(path: string): Promise<Answer> {
  const answer = await fetch(`http://127.0.0.1:${port}/v1/${path}`, { headers: { "Accept-Encoding": "identity" } });
  const text = await answer.text();
  expect(answer.status, text.slice(0, 1000)).toBe(200);
  const rows = JSON.parse(text) as { ID: string }[];
  return { ids: rows.map(({ ID }) => ID), token: answer.headers.get("X-Nomad-NextToken") };
}

/** Returns a set that collects the slots of the allocations that are read from now on. */
function touched(): Set<number> {
  const slots = new Set<number>();
  const { allocations } = store;
  const versionAt = allocations.versionAt.bind(allocations);
  vi.spyOn(allocations, "versionAt").mockImplementation((slot) => {
    slots.add(slot);
    return versionAt(slot);
  });
  return slots;
}

/** All ids in the order of the list. */
function expected(): string[] {
  const { allocations } = store;
  const rows = [...allocations.ids.withPrefix()].map((slot) => ({
    id: allocations.idAt(slot),
    index: allocations.columns.createIndex.get(slot),
  }));
  return rows.toSorted((left, right) => left.index - right.index).map(({ id }) => id);
}

describe("a list of 100,000 allocations", () => {
  test.each([
    ["at the beginning", "", (ids: string[]) => ids],
    ["at the end", "&reverse=true", (ids: string[]) => ids.toReversed()],
  ])("looks only at the rows of a page %s", async (_, query, ordered) => {
    const slots = touched();
    const ids = ordered(expected());
    const first = await list(`allocations?per_page=50${query}`);
    expect(first.ids).toEqual(ids.slice(0, 50));
    const second = await list(`allocations?per_page=50${query}&next_token=${first.token}`);
    expect(second.ids).toEqual(ids.slice(50, 100));
    expect(slots.size).toBe(101);
  });

  test("looks only at the rows of a page in its middle", async () => {
    const ids = expected();
    const id = ids[70_123] as string;
    const createIndex = store.allocations.columns.createIndex.get(store.allocations.slotOf(id) as number);
    const slots = touched();
    const page = await list(`allocations?per_page=10&next_token=${createIndex}.${id}`);
    expect(page.ids).toEqual(ids.slice(70_123, 70_133));
    expect(slots.size).toBe(11);
  });

  test("looks only at the rows with a prefix", async () => {
    const ids = expected().sort();
    const wanted = ids.filter((id) => id.startsWith("a7"));
    const slots = touched();
    const first = await list("allocations?prefix=a7&per_page=5");
    expect(first).toEqual({ ids: wanted.slice(0, 5), token: wanted[5] });
    const second = await list(`allocations?prefix=a7&per_page=5&next_token=${first.token}`);
    expect(second.ids).toEqual(wanted.slice(5, 10));
    const backwards = await list("allocations?prefix=a7&per_page=5&reverse=true");
    expect(backwards.ids).toEqual(wanted.slice(-5).reverse());
    expect(slots.size).toBe(17);
  });

  test("yields to other work while it is read, and skips rows that are removed meanwhile", async () => {
    const { allocations } = store;
    const removed = [...allocations.created.slots({ isReversed: true })].slice(0, 100);
    let turns = 0;
    let isDone = false;
    const work = (): void => {
      if (turns++ === 10) {
        store.begin(store.lastIndex + 1);
        for (const slot of removed) store.deleteAllocation(slot);
        store.finish();
      }
      if (!isDone) setImmediate(work);
    };
    const slots = touched();
    const whole = list("allocations").finally(() => {
      isDone = true;
    });
    await vi.waitUntil(() => slots.size > 0, { interval: 1 });
    work();
    expect((await whole).ids.join()).toBe(expected().join());
    expect(allocations.size).toBe(ALLOCATIONS - 100);
    expect(turns).toBeGreaterThan(20);
  });
});

test("a list is refused while too many others are being sent", async () => {
  const url = `http://127.0.0.1:${port}/v1/allocations?per_page=100`;
  const others = LENGTH_MAX - 1000;
  lengths.take("127.0.0.1", others);
  const refused = await fetch(url);
  expect([refused.status, await refused.text()]).toEqual([429, "this server is sending too many long lists"]);
  await vi.waitUntil(() => lengths.held("127.0.0.1") === others);
  lengths.release("127.0.0.1", others);
  expect((await list("allocations?per_page=100")).ids).toHaveLength(100);
  await vi.waitUntil(() => lengths.held("127.0.0.1") === 0);
});

test("a page of a job's allocations encodes only the rows of the page", async () => {
  const slots = touched();
  const page = await list("job/web/allocations?per_page=20");
  expect(page.ids).toHaveLength(20);
  expect(slots.size).toBeLessThan(25);
});

test("a filter selects rows from all pages", async () => {
  const own = store.allocations.ofJob("default", "other").map((slot) => store.allocations.idAt(slot));
  const filter = encodeURIComponent('JobID == "other" and ClientStatus == pending');
  const first = await list(`allocations?per_page=600&filter=${filter}`);
  const second = await list(`allocations?per_page=600&filter=${filter}&next_token=${first.token}`);
  expect([...first.ids, ...second.ids].sort()).toEqual(own.sort());
  expect(first.ids).toHaveLength(600);
  expect(second.token).toBeNull();
});

test.each(["ClientStatus", "DesiredStatus", "Namespace", "JobID", "TaskGroup", "EvalID", "NodeID"])(
  "a filter sees the same %s as the list shows",
  async (field) => {
    const path = "job/other/allocations?per_page=1";
    const [row] = (await (await fetch(`http://127.0.0.1:${port}/v1/${path}`)).json()) as [Record<string, string>];
    const filter = encodeURIComponent(`${field} == "${row[field]}"`);
    expect((await list(`${path}&filter=${filter}`)).ids).toEqual([row["ID"]]);
  },
);

test("a filter may use fields that the list does not show", async () => {
  const filter = encodeURIComponent('Job.Name == "web" and Resources.CPU == 100');
  expect((await list(`allocations?per_page=3&filter=${filter}`)).ids).toHaveLength(3);
  const answer = await fetch(`http://127.0.0.1:${port}/v1/allocations?filter=Colour==red`);
  expect(answer.status).toBe(400);
});

test("a filter decodes a node's report only if it asks about it", async () => {
  const [slot] = region.slots("other") as [number];
  const details = empty(AllocationDetails, {
    clientDescription: "out of luck",
    taskStates: { main: empty(TaskState, { state: "dead" }) },
  });
  store.begin(store.lastIndex + 1);
  store.allocations.setPart("details", slot, encodeBinary(AllocationDetails, details));
  store.finish();
  const read = vi.spyOn(store.allocations.columns.details, "get");
  const found = async (filter: string) =>
    (await list(`job/other/allocations?filter=${encodeURIComponent(filter)}`)).ids;
  expect(await found('ClientStatus == "failed" or Name == "missing"')).toEqual([]);
  expect(read).not.toHaveBeenCalled();
  for (const filter of ['ClientDescription == "out of luck"', '"main" in TaskStates'])
    expect(await found(filter)).toEqual([store.allocations.idAt(slot)]);
  expect(await found("AllocatedResources.Tasks is not empty")).toHaveLength(region.slots("other").length);
});

test("the status of a large job is encoded in several turns, without the allocations that are removed meanwhile", async () => {
  const removed = region.slots("web").at(-1) as number;
  const slots = touched();
  const body = JSON.stringify({ Jobs: [{ ID: "web" }] });
  const answer = fetch(`http://127.0.0.1:${port}/v1/jobs/statuses`, { method: "POST", body });
  await vi.waitUntil(() => slots.size > 0, { interval: 1 });
  vi.restoreAllMocks();
  store.begin(store.lastIndex + 1);
  store.deleteAllocation(removed);
  store.finish();
  const [status] = (await (await answer).json()) as { Allocs: { ID: string }[] }[];
  const ids = region.slots("web").map((slot) => store.allocations.idAt(slot));
  expect(status?.Allocs.map(({ ID }) => ID).join()).toBe(ids.join());
});

test("a blocking query ends when its caller hangs up", async () => {
  const caller = new AbortController();
  const answer = fetch(`http://127.0.0.1:${port}/v1/var/idle?index=1000000`, { signal: caller.signal });
  await vi.waitUntil(() => watches.size === 1);
  caller.abort();
  await expect(answer).rejects.toThrow();
  await vi.waitUntil(() => watches.size === 0 && parked.held("127.0.0.1") === 0);
});

test("the statuses of jobs are paginated even if all jobs changed at once", async () => {
  const names = ["a.1", "b", "c", "d"];
  const put = (job: Job): void => {
    store.begin(store.lastIndex + 1);
    for (const id of names) store.putJob({ ...job, id, modifyIndex: store.lastIndex });
    store.finish();
  };
  put(sampleJob({ namespace: "many" }));
  const pages: string[] = [];
  for (let token: string | null = ""; token !== null; ) {
    const page: Answer = await list(`jobs/statuses?namespace=many&per_page=1&next_token=${token}`);
    pages.push(...page.ids);
    token = page.token;
  }
  expect(pages).toEqual(names.toReversed());
  expect((await list("jobs/statuses?namespace=many&reverse=true")).ids).toEqual(names);
  put(sampleJob({ namespace: "many", parentId: "b" }));
  expect((await list("jobs/statuses?namespace=many")).ids).toEqual([]);
  expect((await list("jobs/statuses?namespace=many&include_children=true")).ids).toHaveLength(4);
});

test("the children of a job are looked up once, even if a request names the job a thousand times", async () => {
  const parent = sampleJob({ namespace: "named", id: "p", periodic: empty(PeriodicConfig) });
  store.begin(store.lastIndex + 1);
  for (const job of [parent, { ...parent, id: "p/1", parentId: "p", periodic: null }]) store.putJob(job);
  store.finish();
  const read = vi.spyOn(store.jobs, "values");
  const names = Array.from({ length: 1000 }, () => ({ ID: "p", Namespace: "named" }));
  const body = JSON.stringify({ Jobs: names, IncludeChildren: true });
  const answer = await fetch(`http://127.0.0.1:${port}/v1/jobs/statuses`, { method: "POST", body });
  expect(await answer.json()).toMatchObject([{ ID: "p/1" }, { ID: "p" }]);
  expect(read.mock.calls.length).toBeLessThan(5);
});

test.each(["identity", "gzip"])("a long list can be indented and sent with the encoding %s", async (encoding) => {
  const headers = { "Accept-Encoding": encoding };
  const url = `http://127.0.0.1:${port}/v1/allocations?per_page=300`;
  const compact = await (await fetch(url, { headers })).text();
  expect(compact.length).toBeGreaterThan(128 * 1024);
  const answer = await fetch(`${url}&pretty`, { headers });
  expect(answer.headers.get("Content-Encoding")).toBe(encoding === "gzip" ? "gzip" : null);
  expect(await answer.text()).toBe(`${indentJson(compact)}\n`);
});

test("an empty list can be indented", async () => {
  const answer = await fetch(`http://127.0.0.1:${port}/v1/allocations?namespace=nowhere&pretty`);
  expect(await answer.text()).toBe("[]\n");
});

test("the instances of a service are paginated, even if an allocation offers several", async () => {
  const slots = store.allocations.ofJob("default", "other").slice(0, 4);
  const ports = [80, 81].map((port) => ({
    key: `group-web-shop-${port}`,
    name: "shop",
    tags: [],
    address: "10.0.0.1",
    port,
    notReady: false,
    mesh: null,
    createIndex: 1,
    modifyIndex: 1,
  }));
  store.begin(store.lastIndex + 1);
  for (const slot of slots) store.services.set(slot, ports, store.lastIndex);
  store.finish();
  const whole = (await list("service/shop")).ids;
  expect(whole).toEqual(whole.toSorted());
  expect(new Set(whole).size).toBe(8);
  for (const [query, ordered] of [
    ["", whole],
    ["&reverse=true", whole.toReversed()],
  ] as const) {
    const pages: string[] = [];
    for (let token: string | null = ""; token !== null; ) {
      const page: Answer = await list(`service/shop?per_page=3${query}&next_token=${token}`);
      pages.push(...page.ids);
      token = page.token;
    }
    expect(pages).toEqual(ordered);
  }
  expect((await list("job/other/services?namespace=default")).ids).toEqual(whole);
  const wrong = await fetch(`http://127.0.0.1:${port}/v1/service/shop?next_token=web`);
  expect(wrong.status).toBe(400);
});

test("a pagination token of another list is refused", async () => {
  const answer = await fetch(`http://127.0.0.1:${port}/v1/allocations?next_token=default.web`);
  expect(answer.status).toBe(400);
  expect(await answer.text()).toBe('next_token "default.web" does not belong to this list');
});

describe("a query that says how many allocations of a job it knows", () => {
  async function waits(index: number, more: string): Promise<boolean> {
    const park = vi.spyOn(watches, "park").mockClear();
    await list(`job/other/allocations?index=${index}&wait=20ms&${more}`);
    return park.mock.calls.length > 0;
  }

  test("waits although other jobs have changed, unless one of its rows has changed or is gone", async () => {
    const [rows, index] = [region.slots("other").length, store.lastIndex];
    const touch = (jobId: string): void => {
      store.begin(store.lastIndex + 1);
      store.setAllocationStatuses(region.slots(jobId)[0]!, "client", { desired: "run", client: "running", timeMs: 1 });
    };
    touch("web");
    expect(await waits(index, `known_rows=${rows}`)).toBe(true);
    expect(await waits(index, "")).toBe(false);
    expect(await waits(index, `known_rows=${rows + 1}`)).toBe(false);
    touch("other");
    expect(await waits(index, `known_rows=${rows}`)).toBe(false);
  });
});

describe("a list of 100,000 variables", () => {
  const seen = new Set<string>();

  beforeAll(() => {
    const blank = empty(StoredVariable, { namespace: "default" });
    const counting: ProxyHandler<StoredVariable> = {
      get(row, name) {
        seen.add(row.path);
        return row[name as keyof StoredVariable];
      },
    };
    for (let number = 100_000; number < 200_000; number++) {
      const path = `app/${number}`;
      store.variables.putSilently(new Proxy({ ...blank, path }, counting));
    }
  });

  test.each([
    ["", "100050"],
    ["reverse=true", "199949"],
    ["prefix=app/19", "190050"],
    ["namespace=*&next_token=default.app/150000", "150050"],
  ])("looks only at the rows of a page with the query %j", async (query, next) => {
    seen.clear();
    expect((await list(`vars?per_page=50&${query}`)).token).toBe(`default.app/${next}`);
    expect(seen.size).toBe(51);
  });
});

test("the list of services shows a limited number of tags, and some of every service", async () => {
  const tags = new Map(Array.from({ length: 150_000 }, (_, at) => [`tag-${at}`, 1]));
  const summaries = ["a", "b"].map((name) => ({
    namespace: "default",
    name,
    tags,
    slots: new Set([0]),
    modifyIndex: 1,
  }));
  vi.spyOn(store.services, "all").mockReturnValue(summaries);
  const answer = await fetch(`http://127.0.0.1:${port}/v1/services`);
  const [listed] = (await answer.json()) as { Services: { Tags: string[] }[] }[];
  expect(listed?.Services.map(({ Tags }) => Tags.length)).toEqual([100_000, 20]);
});
