import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { conformanceFolder, GovernedServer, isConformancePresent } from "#test/support";

interface RecordedStep {
  readonly method?: string;
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly expect?: { readonly status?: number; readonly body?: unknown };
}

const samples = new Map<string, unknown>(
  Object.entries({
    index: 7,
    int: 7,
    "ns-time": 1.7e18,
    uuid: "00000000-0000-4000-8000-000000000000",
    base64: "AAAA",
    rfc3339: "2026-01-02T03:04:05Z",
    path: "/srv/scratch",
    map: {},
    list: [],
    any: null,
  }),
);

/** Replaces the placeholders of a recording with values of their kind. */
function filled(_name: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.filter((item) => item !== "<unordered>");
  const kind = typeof value === "string" ? /^<([\w-]+)(?::\w+)?>$/.exec(value)?.[1] : undefined;
  return kind !== undefined && samples.has(kind) ? samples.get(kind) : value;
}

function stepsOf(scenario: string): RecordedStep[] {
  const file = readFileSync(join(conformanceFolder("api"), scenario), "utf8");
  return (JSON.parse(file, filled) as { steps: RecordedStep[] }).steps.filter(
    (step) => step.method === "GET" && step.expect?.status === 200,
  );
}

function recorded(scenario: string, path: string, at = 0): unknown {
  return stepsOf(`${scenario}.json`)
    .filter((step) => step.path === path)
    .at(at)?.expect?.body;
}

/** Puts a region together from the answers of several recordings. It has every job that any recording has read. */
function recordedRegion(): Map<string, unknown> {
  const reads = readdirSync(conformanceFolder("api")).flatMap(stepsOf);
  const jobs = new Map(
    reads
      .filter(({ path = "", query }) => /^\/v1\/job\/[\w-]+$/.test(path) && !query)
      .map(({ path = "", expect }) => [path, expect?.body as { ID: string; Namespace: string }] as const)
      .filter(([, job]) => job?.Namespace === "default"),
  );
  const children = recorded("job-periodic", "/v1/jobs") as unknown[];
  const policies = (recorded("acl-policies", "/v1/acl/policies") as { Name: string }[]).filter(
    ({ Name }) => Name !== "operator",
  );
  const own = (scenario: string, ...paths: string[]) => paths.map((path) => [path, recorded(scenario, path)] as const);
  return new Map([
    ...jobs,
    ["/v1/jobs default", [...children, ...[...jobs.values()].map(({ ID }) => ({ ID }))]],
    ...own("job-versions-and-tags", "/v1/job/story/submission"),
    ...own("acl-bootstrap", "/v1/acl/token/self"),
    [
      "/v1/namespaces",
      [...(recorded("namespaces", "/v1/namespaces") as []), recorded("namespaces", "/v1/namespace/web")],
    ],
    ["/v1/node/pools", recorded("node-pools", "/v1/node/pools", 1)],
    ["/v1/acl/policies", policies],
    ...own("acl-policies", "/v1/acl/policy/reader", "/v1/acl/policy/forjob"),
    ...own("acl-roles", "/v1/acl/roles"),
    [
      "/v1/vars default",
      [...(recorded("variables", "/v1/vars", 1) as []), ...(recorded("variable-locks", "/v1/vars") as [])],
    ],
    ...own("variables", "/v1/var/app/db"),
    ...own("variable-locks", "/v1/var/lock/leader"),
    ["/v1/volumes default host", recorded("volumes-host", "/v1/volumes", 1)],
    [`/v1/volume/host/${String(samples.get("uuid"))}`, recorded("volumes-host", "/v1/volume/host/{{volumeId}}")],
  ]);
}

describe.skipIf(!isConformancePresent("api"))("an import of recorded answers from Nomad", () => {
  const target = new GovernedServer();
  let answers: Map<string, unknown>;
  const nomad = createServer(({ url = "" }, response) => {
    const { pathname, searchParams } = new URL(url, "http://nomad");
    const path = decodeURIComponent(pathname);
    const body =
      answers.get([path, searchParams.get("namespace"), searchParams.get("type")].join(" ").trim()) ??
      answers.get(path);
    response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body));
  });

  beforeAll(async () => {
    answers = recordedRegion();
    await target.start();
    await new Promise<void>((resolve) => nomad.listen(0, "127.0.0.1", resolve));
  });

  afterAll(async () => {
    nomad.close();
    await target.remove();
  });

  test("understands every field, and leaves nothing to do for a second run", async () => {
    const run = () =>
      target.command("import", "-y", "-from", `http://127.0.0.1:${(nomad.address() as AddressInfo).port}`);
    const { out } = await run();
    for (const key of [
      "pool:gpu",
      "namespace:web",
      "policy:forjob",
      "role:auditor",
      "variable:default/app/db",
      "job:default/clock",
    ])
      expect(out).toContain(`done    ${key}\n`);
    expect(out).toMatch(/skip +variable:default\/lock\/leader/);
    expect(out).toMatch(/blocked +host-volume:default\/scratch/);
    expect(out).not.toMatch(/unknown to this version|^failed|^blocked +job/m);
    expect(out).toContain("launched stay in the source (1)");
    const again = await run();
    expect(again.out).toContain("There is nothing to do.\nNot moved: 0 in conflict, 1 blocked.");
    expect(again.out).toMatch(/^job +0 +0 +0 +[1-9]/m);
  });
});
