import type { Diagnostic } from "#core/hcl";
import { nameFaults, parseJobFile, readApiJob } from "#core/jobspec";
import type { JobDraft, JobSubmission } from "#core/model";

export const JOB_FILE = "job.hcl";
export const VARIABLES_FILE = "variables.hcl";

export const EXAMPLE = `job "example" {
  group "web" {
    count = 1

    task "greet" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", "while echo hello; do sleep 5; done"]
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
`;

/** A job file with the values of its variables. */
export type JobFile = Pick<JobSubmission, "source" | "variables" | "variableFlags">;

export interface Reading {
  readonly file: JobFile;
  readonly format: "hcl2" | "json";
  /** This is undefined if the file has errors. */
  readonly job: JobDraft | undefined;
  readonly diagnostics: readonly Diagnostic[];
}

/** Reads a job file with the same code as `job run`, or a job in the JSON form of the API. */
export function readJobFile(file: JobFile): Reading {
  if (/^\s*\{/.test(file.source) && /"(?:Job|TaskGroups)"\s*:/.test(file.source)) {
    const job = readApiJob(file.source);
    if (job.ok) return { file, format: "json", job: job.value, diagnostics: [] };
    return { file, format: "json", job: undefined, diagnostics: [error("Invalid JSON", job.failure.message)] };
  }
  const { job, diagnostics, placeOf } = parseJobFile(file.source, {
    file: JOB_FILE,
    variables: Object.entries(file.variableFlags ?? {}).map((pair) => pair.join("=")),
    varFiles: [{ file: VARIABLES_FILE, text: file.variables }],
    random: (count) => crypto.getRandomValues(new Uint8Array(count)),
  });
  const badNames = job
    ? nameFaults(job).map(({ part, text }) => ({ ...error("Invalid name", `${text}.`), ...placeOf?.(part) }))
    : [];
  return {
    file,
    format: "hcl2",
    job: badNames.length === 0 ? job : undefined,
    diagnostics: [...diagnostics, ...badNames],
  };
}

function error(summary: string, detail: string): Diagnostic {
  return { severity: "error", summary, detail };
}
