import { ok, type Result, shortId, toBase64, utf8Encode } from "#core/base";
import {
  type AllocListStub,
  type Deployment,
  isCanarying,
  isDeploymentActive,
  Job,
  JobSubmission,
  progressiveStatesOf,
  type TaskGroup,
} from "#core/model";
import { encodeJson } from "#core/wire";
import { counted } from "../design/text.tsx";
import type { Action, Call } from "../state/action.ts";
import { pageHref } from "../state/links.ts";

export function scaleGroup({ id, namespace }: Job, { name, count, scaling }: TaskGroup, region: string): Action {
  const help = scaling ? `The scaling policy allows ${scaling.min} to ${scaling.max}.` : `The count is ${count} now.`;
  return {
    label: "Scale",
    title: `Scale group ${name}`,
    endpoint: "job.scale",
    region,
    namespace,
    fields: [{ name: "count", label: "Count", type: "number", initial: String(count), help }],
    effect: (values) => {
      const wanted = Number(values("count") || NaN);
      if (!Number.isInteger(wanted) || wanted < 0) return "The count must be a whole number, 0 or more.";
      const change = wanted - count;
      if (change === 0) return "The count stays the same.";
      return `This ${change > 0 ? "starts" : "stops"} ${counted(Math.abs(change), "allocation")}, and creates a new version of the job.`;
    },
    command: (values) => ["job scale", [], id, name, values("count")],
    run: (values, call) =>
      call({
        params: { id },
        body: { Target: { Group: name }, Count: Number(values("count")), Message: "scaled in the web UI" },
      }),
    done: `Group ${name} is being scaled.`,
  };
}

export function stopJob({ id, namespace, multiregion, stop }: Job, region: string, mayPurge: boolean): Action {
  const purges = (chosen: string): boolean => stop || chosen !== "";
  return {
    label: stop ? "Purge" : "Stop",
    title: `${stop ? "Purge" : "Stop"} job ${id}`,
    endpoint: "job.deregister",
    region,
    namespace,
    emphasis: "danger",
    fields: [
      ...(mayPurge && !stop
        ? [{ name: "purge", label: "Also remove the job and its history", type: "checkbox" } as const]
        : []),
      ...(multiregion ? [{ name: "global", label: "In all regions of the job", type: "checkbox" } as const] : []),
    ],
    effect: (values) =>
      `All allocations of the job ${values("global") ? "in all its regions " : ""}${stop ? "have been told to stop" : "stop"}. ` +
      (purges(values("purge"))
        ? "The job and its versions are removed, which cannot be undone."
        : "You can start the job again later."),
    command: (values) => ["job stop", [purges(values("purge")) && "-purge", values("global") && "-global"], id],
    run: (values, call) =>
      call({ params: { id }, query: { purge: purges(values("purge")), global: values("global") } }),
    done: `Job ${id} is being ${stop ? "removed" : "stopped"}.`,
    ...(stop && { next: () => pageHref("jobs") }),
  };
}

export function startJob({ id, namespace, version }: Job, region: string): Action {
  const options = { params: { id }, query: { namespace, version } };
  return {
    label: "Start",
    title: `Start job ${id}`,
    endpoint: "jobs.register",
    region,
    namespace,
    emphasis: "primary",
    effect: () => "The job runs again as it was before it was stopped.",
    command: () => ["job start", [], id],
    async run(_values, call, api) {
      // The job is read again, because the copy on the page may have rounded large numbers in the task configuration.
      const [job, source] = await Promise.all([
        api.read("job.read", Job, options),
        api.read("job.submission", JobSubmission, options),
      ]);
      if (!job.ok) return job;
      const [sent, submission] = [
        encodeJson(Job, { ...job.value, stop: false }),
        source.ok ? encodeJson(JobSubmission, source.value) : "null",
      ];
      return call({
        body: `{"Job":${sent},"Submission":${submission},"EnforceIndex":true,"JobModifyIndex":${job.value.jobModifyIndex}}`,
      });
    },
    done: `Job ${id} is starting.`,
  };
}

export function restartJob({ id, namespace }: Job, running: readonly AllocListStub[], region: string): Action {
  return {
    label: "Restart",
    title: `Restart job ${id}`,
    endpoint: "allocation.restart",
    region,
    namespace,
    effect: () =>
      `The tasks of ${counted(running.length, "allocation")} restart in place, one allocation after the other. The first failure ends the restart, and so does closing this tab.`,
    command: () => ["job restart", ["-on-error=fail"], id],
    run: (_values, call) => restartEach(running, call),
    done: `Job ${id} has been restarted.`,
  };
}

async function restartEach(allocations: readonly AllocListStub[], call: Call): Promise<Result<void>> {
  for (const { id } of allocations) {
    const done = await call({ params: { id } });
    if (!done.ok)
      return { ok: false, failure: { ...done.failure, message: `Allocation ${shortId(id)}: ${done.failure.message}` } };
  }
  return ok(undefined);
}

export function revertJob(current: Job, version: number, region: string): Action {
  const { id, namespace } = current;
  return {
    label: "Revert",
    title: `Revert to version ${version}`,
    endpoint: "job.revert",
    region,
    namespace,
    effect: () =>
      `Version ${version} is submitted again as version ${current.version + 1}, and is rolled out like any other change.`,
    command: () => ["job revert", [], id, String(version)],
    run: (_values, call) =>
      call({ params: { id }, body: { JobID: id, JobVersion: version, EnforcePriorVersion: current.version } }),
    done: `Job ${id} is returning to version ${version}.`,
  };
}

export function launchJob({ id, namespace }: Job, region: string): Action {
  return {
    label: "Launch now",
    title: `Launch job ${id}`,
    endpoint: "job.periodic.force",
    region,
    namespace,
    effect: () => "The job runs once now, in addition to its schedule.",
    command: () => ["job periodic force", [], id],
    run: (_values, call) => call({ params: { id } }),
    done: `Job ${id} has been launched.`,
  };
}

export function dispatchJob({ id, namespace, parameterizedJob }: Job, region: string): Action {
  const [required, optional] = [parameterizedJob?.metaRequired ?? [], parameterizedJob?.metaOptional ?? []];
  const keys = [...required, ...optional];
  const given = (values: (name: string) => string) =>
    keys.filter((key) => values(`meta ${key}`)).map((key) => [key, values(`meta ${key}`)]);
  const payload = {
    name: "payload",
    label: "Payload",
    type: "lines",
    isOptional: parameterizedJob?.payload !== "required",
  } as const;
  return {
    label: "Dispatch",
    title: `Dispatch job ${id}`,
    endpoint: "job.dispatch",
    region,
    namespace,
    fields: [
      ...keys.map(
        (key) => ({ name: `meta ${key}`, label: key, type: "text", isOptional: !required.includes(key) }) as const,
      ),
      ...(parameterizedJob?.payload === "forbidden" ? [] : [payload]),
    ],
    effect: (values) =>
      `A new instance of the job runs with these values.${values("payload") && " The command reads the payload from the file `payload`."}`,
    command: (values) => [
      "job dispatch",
      given(values).map((pair) => `-meta=${pair.join("=")}`),
      id,
      ...(values("payload") ? ["payload"] : []),
    ],
    run: (values, call) =>
      call({
        params: { id },
        body: { JobID: id, Meta: Object.fromEntries(given(values)), Payload: toBase64(utf8Encode(values("payload"))) },
      }),
    done: `Job ${id} has been dispatched.`,
  };
}

/** The steps that a user can take in a rollout, by the name of their command. */
const steps = {
  promote: [
    "Promote",
    "deployment.promote",
    "The canaries are accepted, and the new version replaces the remaining old allocations.",
  ],
  approve: ["Approve", "deployment.approve", "The next step begins, and the new version gets more of the traffic."],
  skip: ["Skip step", "deployment.skip", "The current step counts as passed without a verdict."],
  pause: [
    "Pause",
    "deployment.pause",
    "No further allocations are replaced until you resume. Those that run keep running.",
  ],
  resume: ["Resume", "deployment.pause", "The rollout continues where it was paused."],
  unblock: ["Unblock", "deployment.unblock", "The rollout ends here without waiting for the other regions."],
  abort: ["Abort", "deployment.abort", "All traffic returns to the old version, and then the rollout fails."],
  fail: [
    "Fail",
    "deployment.fail",
    "The rollout ends as failed. With `auto_revert`, the job returns to its last stable version.",
  ],
} as const;

const outcomes: Readonly<Record<keyof typeof steps, string>> = {
  promote: "has been promoted",
  approve: "has been approved",
  skip: "skips its current step",
  pause: "has been paused",
  resume: "has been resumed",
  unblock: "has been unblocked",
  abort: "is being aborted",
  fail: "has been marked as failed",
};

export function rolloutActions(deployment: Deployment, region: string): Action[] {
  const { id, namespace, status, jobId, jobVersion } = deployment;
  if (!isDeploymentActive(deployment)) return [];
  const phases = progressiveStatesOf(deployment)
    .map(({ phase }) => phase)
    .filter((phase) => phase !== "ended");
  const isRunning = status === "running";
  const offered: (keyof typeof steps | false)[] = [
    isRunning && phases.length === 0 && Object.values(deployment.taskGroups ?? {}).some(isCanarying) && "promote",
    isRunning && phases.includes("waiting") && "approve",
    isRunning && phases.some((phase) => phase === "warming" || phase === "measuring") && "skip",
    status === "blocked" && "unblock",
    isRunning ? "pause" : status === "paused" && "resume",
    phases.length > 0 ? "abort" : "fail",
  ];
  return offered
    .filter((verb) => verb !== false)
    .map((verb): Action => {
      const [label, endpoint, effect] = steps[verb];
      return {
        label,
        title: `${label}: rollout of ${jobId}, version ${jobVersion}`,
        endpoint,
        region,
        namespace,
        ...((verb === "promote" || verb === "approve") && { emphasis: "primary" }),
        ...((verb === "abort" || verb === "fail") && { emphasis: "danger" }),
        effect: () => effect,
        command: () => [`deployment ${verb}`, [], id],
        run: (_values, call) =>
          call({ params: { id }, body: { DeploymentID: id, All: true, Pause: verb === "pause" } }),
        done: `The rollout of ${jobId} ${outcomes[verb]}.`,
      };
    });
}
