import { utf8Encode } from "#core/base";
import type { Job, JobDraft } from "#core/model";
import type { JobPart } from "./written.ts";

/** A name that cannot be used, and where the job contains it. */
export interface NameFault {
  readonly part: Pick<JobPart, "group" | "task">;
  readonly field: string;
  readonly text: string;
  /** Whether the validation rules shared with Nomad refuse the name too, so that it need not be reported again. */
  readonly isKnown: boolean;
}

/** The maximum length of a job's id. Requests such as stopping the job carry the id in their URL, so it must fit. */
const ID_LENGTH_MAX = 1000;
/** The maximum length of a group or task name. Evaluations store group names, and task names become folder names. */
const NAME_LENGTH_MAX = 200;
/** File names have at most 255 bytes, and those of logs add a suffix to the name of the task. */
const TASK_NAME_BYTES_MAX = 200;
/** Error messages show at most this many characters of a name. */
const SHOWN_LENGTH_MAX = 300;

/**
 * Finds names that could cause path traversal or control the terminal that displays them. The id of a job may
 * contain slashes, because the jobs that a periodic or parameterized job starts have such ids.
 */
export function nameFaults(job: Job | JobDraft): NameFault[] {
  const faults: NameFault[] = [];
  const check = (field: string, name: string | null, part: NameFault["part"], mayHaveSlashes = false): void => {
    const text = faultOf(name ?? "", mayHaveSlashes) ?? fileNameFault(part.task ?? "");
    if (text === undefined) return;
    const isKnown = (name ?? "").includes("\0") || (part.task !== undefined && /[/\\]/.test(name ?? ""));
    faults.push({
      part,
      field,
      text: `${JSON.stringify(name?.slice(0, SHOWN_LENGTH_MAX))} cannot be a name: ${text}`,
      isKnown,
    });
  };
  const whole = { group: undefined, task: undefined };
  check("Job.ID", job.id, whole, true);
  // In a job file the label sets both the id and the name, and one message about it is enough.
  if (job.name !== job.id) check("Job.Name", job.name, whole, true);
  for (const [at, group] of (job.taskGroups ?? []).entries()) {
    const name = group.name ?? "";
    check(`Job.TaskGroups[${at}].Name`, name, { group: name, task: undefined });
    for (const [index, task] of (group.tasks ?? []).entries())
      check(`Job.TaskGroups[${at}].Tasks[${index}].Name`, task.name, { group: name, task: task.name });
  }
  return faults;
}

function faultOf(name: string, mayHaveSlashes: boolean): string | undefined {
  const lengthMax = mayHaveSlashes ? ID_LENGTH_MAX : NAME_LENGTH_MAX;
  if (name.length > lengthMax) return `it has ${name.length} characters, but at most ${lengthMax} are allowed`;
  if (/\p{Cc}/u.test(name)) return "it contains a control character";
  if (!mayHaveSlashes && /[/\\]/.test(name)) return "it contains a slash";
  if (name.split("/").some((piece) => piece === "." || piece === "..")) return `"." and ".." mean folders`;
  return undefined;
}

function fileNameFault(task: string): string | undefined {
  const bytes = utf8Encode(task).length;
  if (bytes <= TASK_NAME_BYTES_MAX) return undefined;
  return `it has ${bytes} bytes in UTF-8, but at most ${TASK_NAME_BYTES_MAX} are allowed, because files are named after the task`;
}
