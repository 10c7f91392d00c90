import { deepStrictEqual, equal, fail } from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { jobDiff } from "#core/diff";
import { diagnosticLine, formatHcl } from "#core/hcl";
import { parseJobFile, readApiJob, serverForm, validateJob } from "#core/jobspec";
import { Job, type JobDraft, NodeResources } from "#core/model";
import { empty } from "#core/schema";
import { encodeJson, encodeJsonDraft } from "#core/wire";
import { hasSameSpec } from "#core/store";
import { type RegionBook, regionBook, sampleNode } from "#test/models";
import { files } from "./job-calls.ts";

const options = { newId: randomUUID };
/** The number of jobs that share one region. Creating a region costs more than checking a job. */
const JOBS_PER_REGION = 100;
const resources = {
  cpu: { cpuShares: 1e6, totalCpuCores: 4, reservableCpuCores: null },
  memory: { memoryMb: 1e6 },
  disk: { diskMb: 1e7 },
};
const node = sampleNode(1, { nodeResources: empty(NodeResources, resources) });
let shared: RegionBook | undefined;
let jobCount = 0;

function nextRegion(): RegionBook {
  if (jobCount++ % JOBS_PER_REGION === 0) shared = undefined;
  return (shared ??= regionBook([node]));
}

/**
 * Checks three properties of a valid job file, and throws if one does not hold: the formatted text parses to the same
 * job, the stored form can be registered again unchanged, and planning the job against itself shows no difference.
 */
export function checkJobFile(text: string): undefined {
  const draft = parsed(text);
  deepStrictEqual(parsed(formatted(text)), draft);
  const region = nextRegion();
  const request = received(encodeJsonDraft(Job, { ...draft, id: `${draft.id ?? ""}-${jobCount}` }));
  const stored = register(region, request);
  const again = register(region, received(encodeJson(Job, stored)));
  if (again.version !== stored.version) deepStrictEqual(again, stored);
  checkPlan(region, stored, serverForm(request, options));
}

function parsed(text: string): JobDraft {
  const { job, diagnostics } = parseJobFile(text, { files, random: (count) => new Uint8Array(count) });
  return job ?? fail(diagnostics.map(diagnosticLine).join("\n"));
}

/** Formats a job file. The formatter leaves JSON as it is, so a JSON file is re-indented with `JSON.stringify`. */
function formatted(text: string): string {
  if (text.startsWith("{")) return JSON.stringify(JSON.parse(text), null, 1);
  return formatHcl(text, "job.hcl").text ?? fail("the formatter refuses the file");
}

function received(json: string): JobDraft {
  const read = readApiJob(json);
  return read.ok ? read.value : fail(read.failure.message);
}

function register(region: RegionBook, draft: JobDraft): Job {
  const { job, fatal, errorText } = validateJob(draft, options);
  equal(fatal ?? errorText, "");
  region.register(job);
  return region.store.job(job.namespace, job.id) ?? fail("the job was not stored");
}

function checkPlan(region: RegionBook, stored: Job, wanted: Job): void {
  equal(hasSameSpec(stored, wanted), true, "the same file would create a new version");
  const evaluation = { jobId: stored.id, type: stored.type };
  region.run(evaluation);
  const { placed, stopped, moved, annotations } = region.decide(evaluation);
  deepStrictEqual({ placed, stopped, moved }, { placed: [], stopped: [], moved: [] });
  equal(jobDiff(stored, wanted, annotations).type, "None");
}
