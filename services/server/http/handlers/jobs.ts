import { parseUnsigned, queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Deployment, Evaluation, Job, JobListStub, JobSubmission, JobSummary } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { redactedJob } from "../access/redaction.ts";
import { byCreation, createdRows, creationToken, namespacedRows } from "../pages.ts";
import { answer } from "../read.ts";
import type { ApiRequest } from "../request.ts";
import { jobStub } from "../stubs.ts";
import { allocationList } from "./allocations.ts";
import { filterOn, type Handler, type Handlers, readList, readOne, withFlags } from "./handler.ts";
import { versions } from "./job-versions.ts";

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";
const jobIndex = (store: Store): number => store.tableIndex("jobs");

/** Returns the jobs in the order of their namespaces and ids. A pagination token has the form `namespace.id`. */
export function jobsIn(store: Store, request: ApiRequest): Result<Iterable<Job>> {
  return namespacedRows(store.jobs, request);
}

const list = withFlags(
  (request) => queryBool(request.query, "meta"),
  (request, ports, withMeta) =>
    readList(
      {
        noun: JobListStub,
        watch: () => [watchKey.table("jobs"), watchKey.table("job_summaries")],
        rows: jobsIn,
        isShown: (job: Job) => job.id.startsWith(request.options.prefix),
        filter: filterOn(Job, (job: Job) => redactedJob(job, request.caller)),
        token: (job: Job) => `${job.namespace}.${job.id}`,
        stub: (job: Job, store) => jobStub(job, store.summary(job.namespace, job.id), withMeta),
        index: (store) => store.tableIndex("jobs", "job_summaries"),
      },
      request,
      ports,
    ),
);

const read = readOne(
  Job,
  "job not found",
  (request) => [watchKey.row("jobs", idOf(request), request.namespace)],
  (store, request) => ok(store.job(request.namespace, idOf(request))),
  jobIndex,
);

const summary = readOne(
  JobSummary,
  "job not found",
  (request) => [watchKey.row("job_summaries", idOf(request), request.namespace)],
  (store, request) => ok(store.summary(request.namespace, idOf(request))),
  (store) => store.tableIndex("job_summaries"),
);

const allocations = allocationList(
  (request) => watchKey.allocsOfJob(request.namespace, idOf(request)),
  (store, request) => {
    const slots = store.allocations.ofJob(request.namespace, idOf(request));
    // The allocations of a purged job remain for a while. They do not belong to a new job with the same name.
    const createIndex = store.job(request.namespace, idOf(request))?.createIndex ?? Infinity;
    const all = queryBool(request.query, "all");
    return all.ok && all.value
      ? slots
      : slots.filter((slot) => store.allocations.columns.createIndex.get(slot) >= createIndex);
  },
);

const evaluations: Handler = (request, ports) =>
  readList(
    {
      noun: Evaluation,
      watch: () => [watchKey.evaluationsOfJob(request.namespace, idOf(request))],
      rows: (store) => createdRows(store.evaluationsOf(request.namespace, idOf(request)), request),
      token: creationToken,
      stub: (evaluation: Evaluation) => evaluation,
      index: (store) => store.tableIndex("evals"),
    },
    request,
    ports,
  );

/** Returns the deployments of a job. Those of an earlier job with the same id are left out unless `all` is set. */
function deploymentsOf(store: Store, request: ApiRequest, all: boolean): Deployment[] {
  const { namespace } = request;
  const job = store.job(namespace, idOf(request));
  const isOfJob = ({ jobCreateIndex }: Deployment): boolean => all || !job || jobCreateIndex === job.createIndex;
  return byCreation(store.deploymentsOf(namespace, idOf(request)).filter(isOfJob));
}

const deployments = withFlags(
  (request) => queryBool(request.query, "all"),
  (request, ports, all) =>
    readList(
      {
        noun: Deployment,
        watch: () => [watchKey.deploymentsOfJob(request.namespace, idOf(request))],
        rows: (store) => createdRows(deploymentsOf(store, request, all), request),
        token: creationToken,
        stub: (deployment: Deployment) => deployment,
        index: (store) => store.tableIndex("deployments"),
      },
      request,
      ports,
    ),
);

const deployment: Handler = (request, ports) =>
  answer(
    {
      watch: [watchKey.deploymentsOfJob(request.namespace, idOf(request))],
      find: (store) => {
        const latest = deploymentsOf(store, request, false).at(-1);
        const index = latest?.modifyIndex ?? store.tableIndex("deployments");
        return ok({ index, json: () => ok(latest ? encodeJson(Deployment, latest) : "null") });
      },
    },
    request,
    ports,
  );

const submission = withFlags(versionOf, (request, ports, version) =>
  answer(
    {
      watch: [watchKey.row("job_submissions", idOf(request), request.namespace)],
      find: (store) => {
        const found = store.submission(request.namespace, idOf(request), version);
        const index = found?.jobModifyIndex ?? store.tableIndex("job_submissions");
        return ok(
          found
            ? { index, json: encodeJson(JobSubmission, found) }
            : { index, json: undefined, missing: "job source not found" },
        );
      },
    },
    request,
    ports,
  ),
);

function versionOf(request: ApiRequest): Result<number> {
  const version = parseUnsigned(request.query("version") ?? "");
  return version === undefined
    ? err("bad_request", "Unable to parse job submission version parameter", { field: "version" })
    : ok(version);
}

export const jobReads = {
  "jobs.list": list,
  "job.read": read,
  "job.summary": summary,
  "job.allocations": allocations,
  "job.evaluations": evaluations,
  "job.deployments": deployments,
  "job.deployment": deployment,
  "job.versions": versions,
  "job.submission": submission,
} satisfies Partial<Handlers>;
