import { Deployment, Job, JobDiff } from "#core/model";
import { list, ref, struct } from "#core/schema";
import { Empty, Panel, Tag } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Table, timeColumn } from "../design/table.tsx";
import { Ago } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { Diff } from "../parts/diff.tsx";
import { revertJob } from "../parts/job-actions.ts";
import { Loaded } from "../parts/loaded.tsx";
import { KeptRecord, Rollout, rolloutStatus } from "../parts/rollout.tsx";
import { useParameter, useRegion } from "../state/app.ts";
import { jobHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

/** The diff at each position compares the version at that position with the one before it. */
const History = struct("JobVersions", {
  versions: list(
    1,
    ref.of(() => Job),
  ),
  diffs: list(
    2,
    ref.of(() => JobDiff),
  ),
});

export function Versions({ job }: { readonly job: Job }) {
  const region = useRegion();
  const history = useLive("job.versions", History, {
    params: { id: job.id },
    query: { namespace: job.namespace, diffs: true },
  });
  return (
    <Loaded live={history} empty={null}>
      {({ versions, diffs }) =>
        versions?.map(({ version, stable, versionTag, submitTimeMs }, at) => (
          <Panel
            key={version}
            title={`Version ${version}`}
            note={
              <>
                <Tag>{version === job.version && "current"}</Tag>
                <Tag>{versionTag?.name}</Tag>
                {stable && <Status word="stable" />}
              </>
            }
            tools={
              <>
                <span class="muted">
                  <Ago timeMs={submitTimeMs} />
                </span>
                <Actions of={[version !== job.version && revertJob(job, version, region)]} />
              </>
            }
          >
            {diffs?.[at] ? (
              <Diff diff={diffs[at]} />
            ) : (
              <p class="padded muted">This is the oldest version that is kept.</p>
            )}
          </Panel>
        ))
      }
    </Loaded>
  );
}

export function Deployments({ job }: { readonly job: Job }) {
  const [region, [chosenId]] = [useRegion(), useParameter("id")];
  const live = useLive("job.deployments", Deployment, {
    params: { id: job.id },
    query: { namespace: job.namespace, reverse: true },
  });
  const empty = (
    <Panel>
      <Empty
        icon="pulse"
        title="The job has no rollouts."
        advice="Each new version of a service or system job gets one, as its `update` block describes."
      />
    </Panel>
  );
  return (
    <Loaded live={live} empty={empty}>
      {(newest) => {
        const chosen = live.rows.find(({ id }) => id === chosenId) ?? newest;
        return (
          <>
            <Rollout deployment={chosen} />
            <Panel title="All rollouts">
              <Table
                label="All rollouts"
                rows={live.rows}
                keyOf={({ id }) => id}
                columns={[
                  {
                    title: "Version",
                    width: 12,
                    cell: ({ id, jobVersion }) => (
                      <a href={jobHref(job, region, "deployments", { id })} aria-current={id === chosen.id}>
                        Version {jobVersion}
                      </a>
                    ),
                  },
                  { title: "Status", width: 14, cell: (row) => <Status word={rolloutStatus(row)} /> },
                  { title: "Reason", cell: ({ statusDescription }) => <span class="muted">{statusDescription}</span> },
                  timeColumn<Deployment>("Began", ({ createTimeMs }) => createTimeMs),
                ]}
              />
            </Panel>
            <KeptRecord id={chosen.id} />
          </>
        );
      }}
    </Loaded>
  );
}
