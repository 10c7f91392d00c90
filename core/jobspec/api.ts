import { err, ok, type Result } from "#core/base";
import { compatibleLine, type Diagnostic } from "#core/hcl";
import { Job, type JobDraft } from "#core/model";
import { jsonReader, parseJson } from "#core/wire";
import { canonicalise } from "./canonicalise.ts";
import { parseJobFile } from "./parse-job.ts";

/** A request to parse a job file. */
export interface ParseRequest {
  readonly jobHcl: string;
  /** The content of a variable file. Values for variables that the job file does not declare are ignored. */
  readonly variables?: string;
  readonly canonicalize?: boolean;
}

export interface ParseAnswer {
  /** The parsed job, or undefined if the job file is refused. */
  readonly job: JobDraft | undefined;
  /** The reason for refusing the job file, worded as in Nomad's API. It is empty if the file is accepted. */
  readonly message: string;
  /** Lists all errors and warnings in Drover's own words. */
  readonly diagnostics: readonly Diagnostic[];
}

/**
 * Answers `POST /v1/jobs/parse` with the draft of the job, or with the reason for refusing it. The job file can neither
 * read files nor use random functions.
 */
export function parseForApi(request: ParseRequest): ParseAnswer {
  if (request.jobHcl === "") return { job: undefined, message: "Job spec is empty", diagnostics: [] };
  const varFiles = request.variables ? [{ file: "input.hcl", text: request.variables }] : [];
  const { job, diagnostics } = parseJobFile(request.jobHcl, { file: "input.hcl", varFiles, strict: false });
  if (job === undefined) {
    const errors = diagnostics.filter(({ severity }) => severity === "error");
    return { job, message: `Failed to parse job: ${errors.map(compatibleLine).join("\n")}`, diagnostics };
  }
  return { job: request.canonicalize === true ? canonicalise(job) : job, message: "", diagnostics };
}

/** Reads a job in the JSON form of the API. The text is either `{"Job": {…}}` or only the inner object. */
export function readApiJob(text: string): Result<JobDraft> {
  const parsed = parseJson(text);
  if (!parsed.ok)
    return err("bad_request", `Failed to parse JSON job: ${parsed.failure.message}`, { cause: parsed.failure });
  const { value } = parsed;
  const wrapped = typeof value === "object" && value !== null && "Job" in value ? value.Job : value;
  if (typeof wrapped !== "object" || wrapped === null || Array.isArray(wrapped))
    return err("bad_request", "Failed to parse JSON job: an object is required");
  const job = jsonReader(Job, "draft")(wrapped);
  return job.ok ? ok(job.value) : job;
}
