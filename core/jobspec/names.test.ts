import { expect, test } from "vitest";
import { jobDiff } from "#core/diff";
import { Job, PlanAnnotations } from "#core/model";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary, encodeJson, encodeJsonDraft } from "#core/wire";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { nameFaults, parseJobFile, readApiJob, validateJob } from "./mod.ts";

test("a name that could leave its folder or contains control characters is refused with its field", () => {
  const tasks = ["main", "..", "a/b", "x\u0007"].map((name) => sampleTask({ name }));
  const job = sampleJob({ id: "a/../b", name: "a/../b", taskGroups: [sampleGroup({ name: ".", tasks })] });
  expect(nameFaults(job).map(({ field, text }) => `${field}: ${text}`)).toEqual([
    'Job.ID: "a/../b" cannot be a name: "." and ".." mean folders',
    'Job.TaskGroups[0].Name: "." cannot be a name: "." and ".." mean folders',
    'Job.TaskGroups[0].Tasks[1].Name: ".." cannot be a name: "." and ".." mean folders',
    'Job.TaskGroups[0].Tasks[2].Name: "a/b" cannot be a name: it contains a slash',
    'Job.TaskGroups[0].Tasks[3].Name: "x\\u0007" cannot be a name: it contains a control character',
  ]);
  expect(nameFaults(sampleJob({ id: "clock/periodic-1", name: "clock" }))).toEqual([]);
  expect(nameFaults(sampleJob({ name: "\u001b[2J" })).map(({ field }) => field)).toEqual(["Job.Name"]);
  const sent = readApiJob(encodeJson(Job, job));
  expect(sent.ok && validateJob(sent.value, { newId: () => "id" }).errorText).toContain(
    "Job.TaskGroups[0].Tasks[1].Name: ",
  );
});

test("the name of a task is measured in bytes, because it becomes the name of files", () => {
  const faults = (name: string): string[] =>
    nameFaults(sampleJob({ taskGroups: [sampleGroup({ name, tasks: [sampleTask({ name })] })] })).map(
      ({ text }) => text,
    );
  expect(["é".repeat(100), "e".repeat(200)].flatMap(faults)).toEqual([]);
  expect(faults("é".repeat(190))).toEqual([expect.stringContaining("380 bytes in UTF-8, but at most 200 are allowed")]);
});

test("an unknown kind of scaling or checksum is refused, even if every JavaScript object inherits its name", () => {
  const text = (inner: string): string =>
    `job "a" {\n  group "a" {\n    task "a" {\n      driver = "raw_exec"\n${inner}\n    }\n  }\n}\n`;
  const { diagnostics } = parseJobFile(text('scaling "constructor" {\nmax = 1\n}'));
  expect(diagnostics.map(({ summary }) => summary)).toEqual(["Invalid scaling policy name"]);
  const { job } = parseJobFile(text('artifact {\nsource = "x"\noptions { checksum = "constructor:00" }\n}'));
  expect(validateJob(job!, { newId: () => "id" }).errorText).toContain("unsupported checksum type: constructor");
});

/** Returns a job file that uses the given names wherever users choose names. */
function jobText(id: string, name: string): string {
  return `job "${id}" {
    meta = { "${name}" = "1" }
    group "${id}" {
      volume "${name}" {
        type = "host"
        source = "x"
      }
      task "${id}" {
        driver = "raw_exec"
        env = { "${name}" = "2" }
        config = { "${name}" = { "${name}" = [3] } }
      }
    }
  }`;
}

/** Takes a job through all steps between the job file and the log of a server. */
function storedJob(id: string, name: string): Job {
  const { job: draft } = parseJobFile(jobText(id, name));
  const sent = readApiJob(encodeJsonDraft(Job, draft!));
  if (!sent.ok) throw new Error(sent.failure.message);
  const { job, errorText } = validateJob(sent.value, { newId: () => "id" });
  expect(errorText).toBe("");
  const stored = decodeBinary(Job, encodeBinary(Job, job));
  if (!stored.ok) throw new Error(stored.failure.message);
  return stored.value;
}

/** Returns the JSON and the diffs of a job that uses `name` wherever users choose names. */
function shown(name: string): string {
  const noUpdates = empty(PlanAnnotations, { desiredTgUpdates: {} });
  const diffs = [
    jobDiff(null, storedJob(name, name), noUpdates),
    jobDiff(storedJob("web", name), storedJob("web", "other"), null),
    jobDiff(storedJob("web", "other"), storedJob("web", name), null),
  ];
  return [encodeJson(Job, storedJob(name, name)), ...diffs.map((diff) => JSON.stringify(diff))].join("\n");
}

test.each(["constructor", "__proto__", "hasOwnProperty", "toString"])("%s is a name like any other", (name) => {
  const sorted = (text: string): string => text.split(/[{}]/).toSorted().join("\n");
  expect(sorted(shown(name))).toBe(sorted(shown("plain").replaceAll("plain", name)));
});
