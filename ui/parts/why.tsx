import { type GroupExplanation, JobExplanation, type TroubledJob } from "#core/model";
import { Ago, counted, Prose, sentence } from "../design/text.tsx";
import { allocationHref, type JobName, nodeHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";
import type { Live } from "../state/store.ts";

/** The number of nodes whose obstacles are shown for a group. */
const CLOSEST_NODES_MAX = 3;

/** Asks why a job does not run. The agent does a dry run for that, so it is asked only when `revision` changes. */
export function useExplanation(
  { id, namespace }: JobName,
  region: string,
  revision: string | number | undefined,
): Live<JobExplanation> {
  return useLive("job.why", JobExplanation, {
    params: { id },
    query: { namespace },
    region,
    revision: revision ?? 0,
    isSkipped: revision === undefined,
  });
}

/** Chooses the most useful reason from an explanation. That a rollout is in progress says the least. */
function mainReason({ groups, waits, summary }: JobExplanation): { readonly message: string; readonly remedy: string } {
  const obstacle = groups?.[0]?.nodes?.[0]?.obstacles?.[0];
  if (obstacle) return { message: `${summary} ${sentence(obstacle.message)}`, remedy: obstacle.remedy };
  return waits?.find(({ kind }) => kind !== "deployment") ?? waits?.[0] ?? { message: summary, remedy: "" };
}

interface ReasonProps {
  readonly job: TroubledJob;
  readonly region: string;
  readonly isShort?: boolean;
}

/** Says why a job is pending or failing. */
export function JobReason({ job, region, isShort = false }: ReasonProps) {
  const [explanation] = useExplanation(job, region, isShort && job.cause ? undefined : job.modifyIndex).rows;
  const counts = `${job.working} of ${counted(job.wanted, "allocation")} ${job.working === 1 ? "runs" : "run"}.`;
  const { message, remedy } = explanation ? mainReason(explanation) : { message: counts, remedy: "" };
  if (isShort)
    return (
      <p title={job.cause || message}>
        <Prose text={job.cause || message} />
      </p>
    );
  return (
    <>
      <Cause job={job} region={region} />
      <p class={job.cause ? "muted" : undefined}>
        <Prose text={message} />
      </p>
      {remedy && !job.cause && (
        <p class="muted">
          <Prose text={sentence(remedy)} />
        </p>
      )}
    </>
  );
}

export function Cause({ job: { cause, allocId }, region }: Omit<ReasonProps, "isShort">) {
  return cause ? (
    <p>
      {sentence(cause)} {allocId && <a href={allocationHref(allocId, region)}>See the allocation</a>}
    </p>
  ) : null;
}

export function Waits({ of }: { readonly of: JobExplanation["waits"] }) {
  return (
    <>
      {of?.map(({ message, remedy, untilMs }) => (
        <li key={message}>
          <p>
            <Prose text={message} />{" "}
            {untilMs !== null && (
              <>
                That is due <Ago timeMs={untilMs} />.
              </>
            )}
          </p>
          <p class="muted">
            <Prose text={remedy} />
          </p>
        </li>
      ))}
    </>
  );
}

export function Obstacles({
  of,
  region,
}: {
  readonly of: readonly GroupExplanation[] | null;
  readonly region: string;
}) {
  return (
    <>
      {of?.map(({ group, unplaced, examined, obstacles, nodes }) => (
        <li key={group}>
          <p>
            <strong>
              Group {group} has no place for {counted(unplaced, "allocation")}.
            </strong>{" "}
            {examined === 0 && "The region has no nodes."}
          </p>
          {examined > CLOSEST_NODES_MAX &&
            obstacles?.map((each) => (
              <p key={each.nodeClass + each.message}>
                {counted(each.nodes, "node")}: <Prose text={each.message} />
              </p>
            ))}
          {nodes?.slice(0, CLOSEST_NODES_MAX).flatMap(({ nodeId, nodeName, obstacles: own }) =>
            own?.map(({ message, remedy }) => (
              <p key={nodeId + message}>
                {nodeId && (
                  <>
                    <a href={nodeHref(nodeId, region)}>{nodeName}</a>:{" "}
                  </>
                )}
                <Prose text={sentence(message)} />{" "}
                <span class="muted">
                  <Prose text={sentence(remedy)} />
                </span>
              </p>
            )),
          )}
        </li>
      ))}
    </>
  );
}
