import { type Job, JobScaleStatus, ScalingStatus } from "#core/model";
import { Moments } from "../design/figures.tsx";
import { Panel } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Ago, Prose, sentence } from "../design/text.tsx";
import { useLive } from "../state/live.ts";

/** The number of scaling events that are shown for each group. */
const EVENTS_MAX = 5;

/** Shows what the autoscaler does with each group, and who has changed the counts and why. */
export function Scaling({ job }: { readonly job: Job }) {
  const { id, namespace, modifyIndex, taskGroups } = job;
  // An autoscaler also records decisions that leave the job as it is.
  const isScaled = taskGroups?.some(({ scaling }) => scaling?.enabled);
  const [history] = useLive("job.scale.status", JobScaleStatus, {
    params: { id },
    query: { namespace },
    ...(!isScaled && { revision: modifyIndex }),
  }).rows;
  // Most evaluations write nothing, so there is no index to wait for.
  const statuses = useLive("scaling.statuses", ScalingStatus, {
    query: { namespace, job: id },
    mode: "periodic",
    revision: modifyIndex,
    isSkipped: !taskGroups?.some(({ scaling }) => scaling),
  }).rows;
  const moments = Object.entries(history?.taskGroups ?? {}).flatMap(([group, { events }]) =>
    (events ?? []).slice(0, EVENTS_MAX).map(({ timeMs, count, previousCount, message, error }) => ({
      timeMs,
      tone: error ? ("bad" as const) : undefined,
      title: count === null ? `Group ${group} stays as it is` : `Group ${group} from ${previousCount} to ${count}`,
      detail: message,
    })),
  );
  return moments.length + statuses.length === 0 ? null : (
    <Panel title="Scaling">
      {statuses.length > 0 && (
        <ul class="items">
          {statuses.map((status) => (
            <Autoscaled key={status.id} job={job} status={status} />
          ))}
        </ul>
      )}
      {moments.length > 0 && (
        <div class={statuses.length > 0 ? "divided" : undefined}>
          <Moments of={moments} />
        </div>
      )}
    </Panel>
  );
}

function Autoscaled({ job, status }: { readonly job: Job; readonly status: ScalingStatus }) {
  const { group, state, reason, evaluateTimeMs } = status;
  const policy = job.taskGroups?.find(({ name }) => name === group)?.scaling;
  return (
    <li>
      <div class="row">
        <Status word={state} isPill />
        <span class="name">Group {group}</span>
        {policy && (
          <span class="muted">
            {policy.min} to {policy.max} allocations
          </span>
        )}
        {evaluateTimeMs !== null && (
          <span class="muted small push">
            evaluated <Ago timeMs={evaluateTimeMs} />
          </span>
        )}
      </div>
      <p>
        <Prose text={sentence(reason)} />
      </p>
    </li>
  );
}
