import { afterAll, beforeAll, expect, test } from "vitest";
import { endpoints, routeOf } from "#core/api";
import { until } from "#test/support";
import { type Caller, caller, callersWithoutTokens, TokenCallers } from "./callers.ts";
import { ruleFor } from "./grants.ts";
import { cellsOf, Matrix } from "./matrix.ts";
import { authMethod, clientNodeId, createLastingObjects } from "./objects.ts";
import { Region } from "./region.ts";
import { tryRpcs } from "./rpc-matrix.ts";
import { rows } from "./table.ts";

// The tests take one region through several stages, so they must run in this order.
const region = await Region.create();
const management = caller("management", region.managementToken, ["is:management"]);
let matrix: Matrix;
let strangers: Caller[];
let placedId: string;
let rpcCells = 0;

beforeAll(async () => {
  await region.start(false);
  strangers = await callersWithoutTokens(region);
  placedId = await region.firstId("/v1/job/placed/allocations?namespace=team");
  matrix = new Matrix(region, await createLastingObjects(region));
});
afterAll(() => region.stop());

const onBothAgents = (callers: readonly Caller[]) => [...cellsOf("server", callers), ...cellsOf("client", callers)];
const named = (...names: string[]) => strangers.filter(({ name }) => names.includes(name));

async function surprises(rpcCallers: readonly Caller[]): Promise<string[]> {
  const rpc = await tryRpcs(region, placedId, rpcCallers);
  rpcCells += rpc.cells;
  return [...matrix.takeSurprises(), ...rpc.surprises];
}

async function clientIsConnected(): Promise<void> {
  const path = `/v1/client/metadata?node_id=${await clientNodeId(region)}`;
  await until("the client is connected", () => region.get(path).catch(() => false));
}

test("the table has a row for every method of every endpoint", () => {
  const covered = rows.flatMap(({ methods, path }) =>
    methods.map((each) => {
      const method = each.replace(/WS|HANDSHAKE|STREAM/, "GET");
      const route = routeOf(method, path.replace(/\?.*/, ""));
      return `${method} ${route.kind === "endpoint" ? route.name : path}`;
    }),
  );
  const declared = Object.entries(endpoints).flatMap(([name, { methods }]) =>
    methods.map((method) => `${method} ${name}`),
  );
  expect(declared.filter((each) => !covered.includes(each))).toEqual([]);
});

test("before the bootstrap, callers get only what needs no token", async () => {
  const targets = await matrix.createTargets();
  await region.restart(true);
  const callers = [...strangers, caller("future management token", region.managementToken)];
  // Three rows are left out. A bootstrap would end this stage, and the exchange and the login need objects that only a
  // management token can create.
  const cells = [...cellsOf("server", callers), ...cellsOf("client", named("no token"))];
  await matrix.tryOn(
    targets,
    cells.filter(({ row }) => !/bootstrap|exchange|login/.test(row.path)),
  );
  expect(await surprises(callers)).toEqual([]);
});

test("with access control, callers get what the table says, and denied requests change nothing", async () => {
  await region.bootstrap();
  await clientIsConnected();
  await region.put("/v1/acl/auth-method", authMethod("fixed"));
  const tokens = new TokenCallers(region);
  strangers.push(...(await tokens.invalid()), ...(await tokens.outsiders()));
  const cells = [
    ...onBothAgents([management, ...(await tokens.borderline(rows))]),
    ...cellsOf("client", named("no token", "expired token", "deleted token", "workload", "other namespaces")),
    ...cellsOf("task", named("no token", "workload")),
    ...cellsOf("server", [...strangers, ...(await tokens.members()), ...(await tokens.singles())]),
  ];
  expect.soft(await matrix.tryDenied(cells), "the state has stayed the same").toBe(true);
  await matrix.tryAllowed(cells);
  expect(await surprises([...strangers, management])).toEqual([]);
});

test("the anonymous policy applies only to callers without a token", async () => {
  const grants = ["read-job", "variables:write", "agent:read"];
  await region.policy(grants.map((grant) => ruleFor(grant)).join("\n"), {}, "anonymous");
  const anonymous = caller("anonymous", {}, ["is:valid", ...grants]);
  const others = named("unknown token", "malformed token", "expired token", "deleted token", "empty policy");
  const cells = [...onBothAgents([anonymous]), ...cellsOf("server", others)];
  expect.soft(await matrix.tryDenied(cells), "the state has stayed the same").toBe(true);
  await matrix.tryAllowed(cells);
  expect(await surprises([anonymous])).toEqual([]);
});

test("after access control is switched off, tokens make no difference", async () => {
  await region.restart(false);
  await clientIsConnected();
  await matrix.tryAllowed([...cellsOf("server", named("no token")), ...cellsOf("client", named("deleted token"))]);
  expect(await surprises([...strangers, management])).toEqual([]);
});

test("the matrix has at least 20,000 cells", () => {
  const [allowed, denied, disabled] = [matrix.count("allowed"), matrix.count("denied"), matrix.count("disabled")];
  process.stdout.write(
    `permission matrix: ${allowed} allowed, ${denied} denied, ${disabled} disabled, ${rpcCells} RPC\n`,
  );
  expect(allowed + denied).toBeGreaterThanOrEqual(20_000);
});
