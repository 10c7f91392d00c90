import { queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Allocation, AllocListStub, Deployment } from "#core/model";
import { readAllocationStub, type Store, type WatchKey, watchKey } from "#core/store";
import {
  checkId,
  checkIdPrefix,
  createdTokenOf,
  creationToken,
  isInNamespace,
  rowsFrom,
  startByCreation,
  startInPart,
  wantedNamespace,
} from "../pages.ts";
import { ALL_NAMESPACES, type ApiRequest } from "../request.ts";
import { modifyIndexAt, namespaceAt, withJob } from "../stubs.ts";
import { filterOn, type Handler, type Handlers, readList, readOne, withFlags } from "./handler.ts";

interface Flags {
  readonly resources: boolean;
  readonly taskStates: boolean;
}

function flagsOf(request: ApiRequest): Result<Flags> {
  const resources = queryBool(request.query, "resources");
  if (!resources.ok) return resources;
  const taskStates = queryBool(request.query, "task_states", true);
  return taskStates.ok ? ok({ resources: resources.value, taskStates: taskStates.value }) : taskStates;
}

/** Returns the slots ordered by id if there is a prefix, and otherwise by creation. */
function slotsOf({ allocations }: Store, request: ApiRequest): Result<Iterable<number>> {
  const prefix = checkIdPrefix(request.options.prefix, "alloc");
  if (!prefix.ok) return prefix;
  const start = startByCreation(request);
  if (!start.ok) return start;
  return ok(
    prefix.value === ""
      ? allocations.created.slots(start.value, wantedNamespace(request))
      : allocations.ids.withPrefix(prefix.value, start.value),
  );
}

export function tokenOf({ allocations }: Store, slot: number): string {
  return creationToken({ createIndex: allocations.columns.createIndex.get(slot), id: allocations.idAt(slot) });
}

/** Orders the allocations of a job, a node or an evaluation by creation, and returns those from `next_token` on. */
export function slotsFromToken(store: Store, slots: readonly number[], request: ApiRequest): Result<Iterable<number>> {
  const start = startInPart(request);
  return start.ok ? ok(store.allocations.created.among(slots, start.value)) : start;
}

/** The fields by which callers filter most often. They can be read without decoding anything. */
const plainFields = new Map<string, (store: Store, slot: number) => string>(
  Object.entries({
    clientStatus: ({ allocations }, slot) => allocations.clientAt(slot),
    desiredStatus: ({ allocations }, slot) => allocations.desiredAt(slot),
    namespace: ({ allocations }, slot) => allocations.jobAt(slot).namespace,
    jobId: ({ allocations }, slot) => allocations.jobAt(slot).id,
    taskGroup: ({ allocations }, slot) => allocations.groupAt(slot),
    evalId: ({ allocations }, slot) => allocations.evaluationAt(slot),
    nodeId: ({ allocations, nodes }, slot) => nodes.idAt(allocations.columns.node.get(slot)),
  } satisfies { [K in keyof Allocation]?: (store: Store, slot: number) => Allocation[K] }),
);

/** Filters allocations. It builds only those parts of an allocation that the expression uses. */
const filter = filterOn(Allocation, (slot: number, store, fields): Partial<Allocation> => {
  const values: Record<string, string> = {};
  for (const name of fields) {
    const read = plainFields.get(name);
    if (!read) return decodedFields(store, slot, fields);
    values[name] = read(store, slot);
  }
  return values;
});

function decodedFields(store: Store, slot: number, fields: ReadonlySet<string>): Partial<Allocation> {
  if ([...fields].some((name) => AllocListStub.field(name) === undefined)) return withJob(store, slot);
  return readAllocationStub(store, slot, {
    resources: fields.has("allocatedResources"),
    taskStates: fields.has("taskStates"),
    description: fields.has("clientDescription"),
  });
}

const list = withFlags(flagsOf, (request, ports, flags) =>
  readList(
    {
      noun: AllocListStub,
      watch: () => [watchKey.table("allocs")],
      rows: slotsOf,
      isShown: (slot, { allocations }) =>
        allocations.isUsedAt(slot) &&
        (request.namespace === ALL_NAMESPACES || allocations.jobAt(slot).namespace === request.namespace),
      namespaceOf: namespaceAt,
      filter,
      token: (slot, store) => (request.options.prefix === "" ? tokenOf(store, slot) : store.allocations.idAt(slot)),
      stub: (slot, store) => readAllocationStub(store, slot, flags),
      index: (store) => store.tableIndex("allocs"),
    },
    request,
    ports,
  ),
);

const read = readOne(
  Allocation,
  "alloc not found",
  (request) => [watchKey.row("allocs", request.params["id"] ?? "")],
  (store, request) => {
    const id = checkId(request.params["id"] ?? "", "alloc");
    if (!id.ok) return id;
    const slot = store.allocations.slotOf(id.value);
    return ok(slot === undefined ? undefined : withJob(store, slot));
  },
  (store) => store.tableIndex("allocs"),
);

/** Creates a handler that lists the allocations that `slots` selects. */
export function allocationList(
  watch: (request: ApiRequest, store: Store) => WatchKey,
  slots: (store: Store, request: ApiRequest) => readonly number[],
): Handler {
  return (request, ports) =>
    readList(
      {
        noun: AllocListStub,
        watch: () => [watch(request, ports.state.store())],
        rows: (store) => slotsFromToken(store, slots(store, request), request),
        isShown: (slot, store) => store.allocations.isUsedAt(slot),
        namespaceOf: namespaceAt,
        filter,
        token: (slot, store) => tokenOf(store, slot),
        stub: (slot, store) => readAllocationStub(store, slot, { resources: false, taskStates: true }),
        index: (store) => store.tableIndex("allocs"),
        modifyIndexOf: modifyIndexAt,
      },
      request,
      ports,
    );
}

const ofEvaluation = allocationList(
  ({ params }) => watchKey.allocsOfEvaluation(params["id"] ?? ""),
  (store, { params }) => store.allocations.ofEvaluation(params["id"] ?? ""),
);

const deployments: Handler = (request, ports) =>
  readList(
    {
      noun: Deployment,
      watch: () => [watchKey.table("deployments")],
      rows: (store) => {
        const prefix = checkIdPrefix(request.options.prefix);
        return prefix.ok ? rowsFrom(store.deployments, prefix.value, request, wantedNamespace(request)) : prefix;
      },
      isShown: isInNamespace(request),
      token: createdTokenOf(request),
      stub: (deployment: Deployment) => deployment,
      index: (store) => store.tableIndex("deployments"),
    },
    request,
    ports,
  );

const deployment = readOne(
  Deployment,
  "deployment not found",
  ({ params }) => [watchKey.row("deployments", (params["id"] ?? "").toLowerCase())],
  (store, request) => {
    if (request.params["id"] === "") return err("invalid", "missing deployment ID");
    const id = checkId(request.params["id"] ?? "", "deployment");
    return id.ok ? ok(store.deployments.get(id.value)) : id;
  },
  (store) => store.tableIndex("deployments"),
);

const ofDeployment = allocationList(
  ({ params }, { deployments: rows }) => {
    const known = rows.get(params["id"] ?? "");
    return known ? watchKey.allocsOfJob(known.namespace, known.jobId) : watchKey.row("deployments", params["id"] ?? "");
  },
  (store, { params }) => slotsOfDeployment(store, params["id"] ?? ""),
);

function slotsOfDeployment({ allocations, deployments }: Store, id: string): number[] {
  const deployment = deployments.get(id);
  if (!deployment) return [];
  const number = allocations.deployments.find(id);
  return allocations
    .ofJob(deployment.namespace, deployment.jobId)
    .filter((slot) => allocations.columns.deployment.get(slot) === number);
}

export const allocationReads = {
  "allocations.list": list,
  "allocation.read": read,
  "evaluation.allocations": ofEvaluation,
  "deployments.list": deployments,
  "deployment.read": deployment,
  "deployment.allocations": ofDeployment,
} satisfies Partial<Handlers>;
