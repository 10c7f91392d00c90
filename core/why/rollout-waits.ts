import { shortId } from "#core/base";
import { isDeploymentActive, type Job, JobWait, type RolloutRegion, targetsOf } from "#core/model";
import { awaitedRegions } from "#core/rollout";
import { empty } from "#core/schema";
import type { Store } from "#core/store";

/** Explains what this region's deployment waits for in other regions. Returns undefined if it waits for none. */
export function rolloutWaitOf({ rollouts }: Store, { namespace, id: jobId }: Job): JobWait | undefined {
  const [record, deployment] = [rollouts.get(namespace, jobId), rollouts.deploymentOf(namespace, jobId)];
  if (!record?.rollout || !deployment) return undefined;
  const { rollout, region, staged } = record;
  const id = shortId(deployment.id);
  const wait = (message: string, remedy: string): JobWait =>
    empty(JobWait, { kind: "region", message: `Version ${rollout.version} ${message}`, remedy });
  if (deployment.status === "blocked") {
    const others = targetsOf(rollout).filter(
      (part) => part.status === "failed" || (isDeploymentActive(part) && part.status !== "blocked"),
    );
    const remedy = `\`drover deployment unblock ${id}\` completes it here without them.`;
    return wait(`is complete in this region, and waits for other regions${statusesText(others)}.`, remedy);
  }
  if (!staged || !isDeploymentActive(deployment)) return undefined;
  if (deployment.status === "paused")
    return wait("is paused before this region's turn.", `Continue it with \`drover deployment resume ${id}\`.`);
  return wait(
    `waits for this region's turn${statusesText(awaitedRegions(rollout, region))}.`,
    `Follow it with \`drover deployment status ${id}\`. If a region is lost for good, submit the job without it.`,
  );
}

function statusesText(parts: readonly RolloutRegion[]): string {
  return parts.length === 0
    ? ""
    : `: ${parts.map(({ name, status }) => `${name} ${status === "failed" ? "has" : "is"} ${status}`).join(", ")}`;
}
