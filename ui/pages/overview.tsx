import { shortId } from "#core/base";
import type { Attention, Deployment, ExpiringSecret, TroubledJob, TroubledNode } from "#core/model";
import { int, struct, text } from "#core/schema";
import { Meter, Moments } from "../design/figures.tsx";
import { Empty, Page, Panel, Tag } from "../design/layout.tsx";
import { Status, toneOf } from "../design/status.tsx";
import { Ago, counted, numberText, Prose, sentence } from "../design/text.tsx";
import type { Change } from "../link/streams.ts";
import { Actions } from "../parts/action.tsx";
import { rolloutActions } from "../parts/job-actions.ts";
import { Loaded, RegionTrouble, SignInLink } from "../parts/loaded.tsx";
import { GroupProgress, rolloutStatus } from "../parts/rollout.tsx";
import { JobReason } from "../parts/why.tsx";
import { useApp } from "../state/app.ts";
import { allocationHref, jobHref, nodeHref, pageHref } from "../state/links.ts";
import { type Placed, placedRows, useAttention, useEachLive } from "../state/live.ts";
import { type Live, loading, type RegionRows } from "../state/store.ts";
import { RunJobLink } from "./jobs.tsx";

/** The number of items of each kind that the page shows. The pages of jobs and nodes show the rest. */
const SHOWN_MAX = 8;
/** The number of regions whose event streams are followed. */
const FOLLOWED_REGIONS_MAX = 8;
const CHANGES_MAX = 10;

const ChangeRow = struct("Change", {
  id: text(1),
  namespace: text(2),
  name: text(3),
  status: text(4),
  message: text(5),
  occurredMs: int(6),
});

/** Counts everything that needs an operator. A rollout that proceeds by itself does not. */
export function concernsOf({ regions, rows }: Live<Attention>): number {
  const inRegion = ({ jobTotals, nodeTotals, secrets, rollouts }: Attention): number =>
    jobTotals.troubled +
    (nodeTotals?.troubled ?? 0) +
    (secrets?.length ?? 0) +
    (rollouts ?? []).filter(isWaiting).length;
  return regions.filter(isAway).length + rows.reduce((sum, row) => sum + inRegion(row), 0);
}

const isAway = ({ status }: RegionRows<unknown>): boolean => status === "last-known" || status === "unknown";
/** A rollout that is pending or blocked waits for other regions, and not for an operator. */
const isWaiting = (rollout: Deployment): boolean => ["waiting", "paused"].includes(rolloutStatus(rollout));

export function OverviewPage() {
  const [{ session }, answer] = [useApp(), useAttention()];
  const { kind } = session.identity.value;
  // A caller without rights gets an empty answer, which must not pass for good news before the caller is known.
  const isEmpty = answer.rows.length > 0 && answer.rows.every((row) => !row.nodeTotals && row.jobTotals.jobs === 0);
  const attention = kind === "unknown" && isEmpty && !answer.failure ? loading : answer;
  const isLockedOut = kind === "anonymous" && !session.may("job.read") && !session.may("nodes.list");
  if (isLockedOut)
    return (
      <Page title="Overview">
        <Panel>
          <Empty icon="lock" title="Sign in to see what is running." advice="This region has access control.">
            <SignInLink />
          </Empty>
        </Panel>
      </Page>
    );
  const concerns = concernsOf(attention);
  const summary =
    concerns === 0
      ? "Nothing needs you at the moment."
      : `${counted(concerns, "thing")} ${concerns === 1 ? "needs" : "need"} your attention.`;
  return (
    <Page title="Overview" summary={attention.rows.length > 0 && summary} actions={<RunJobLink />}>
      <Loaded live={attention} empty={<RegionCards attention={attention} />}>
        {() => (
          <>
            <RegionCards attention={attention} />
            <div class="columns">
              <div class="stack">
                <Rollouts attention={attention} />
                <Concerns attention={attention} />
              </div>
              <Changes attention={attention} />
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface Props {
  readonly attention: Live<Attention>;
}

export function RegionState({ view: { status, timeMs } }: { readonly view: RegionRows<unknown> }) {
  if (status === "current") return <Status word="live" />;
  return (
    <>
      <Status word={status} />{" "}
      {status === "last-known" && (
        <span class="muted small">
          <Ago timeMs={timeMs} />
        </span>
      )}
    </>
  );
}

function RegionCards({ attention }: Props) {
  return (
    <div class="cards">
      {attention.regions.map((view) => (
        <Panel key={view.region} title={view.region} tools={<RegionState view={view} />}>
          <div class="stack padded">
            {view.rows[0] ? (
              <Totals of={view.rows[0]} />
            ) : (
              <p class="muted">
                <Prose text={sentence(view.error)} />
              </p>
            )}
          </div>
        </Panel>
      ))}
    </div>
  );
}

function Totals({ of: { jobTotals, nodeTotals } }: { readonly of: Attention }) {
  return (
    <>
      <dl class="figures">
        <div>
          <dt>Jobs</dt>
          <dd>{numberText(jobTotals.jobs)}</dd>
        </div>
        <div>
          <dt>Allocations</dt>
          <dd>{numberText(jobTotals.runningAllocations)}</dd>
        </div>
        {nodeTotals && (
          <div>
            <dt>Nodes ready</dt>
            <dd>
              {numberText(nodeTotals.ready)} <span class="muted">of {numberText(nodeTotals.nodes)}</span>
            </dd>
          </div>
        )}
      </dl>
      {nodeTotals && (
        <div class="stack tight">
          <Meter label="CPU" used={nodeTotals.usedCpuMhz} total={nodeTotals.cpuMhz} />
          <Meter label="Memory" used={nodeTotals.usedMemoryMb} total={nodeTotals.memoryMb} />
        </div>
      )}
    </>
  );
}

function Place({
  of: { region, isOld },
  namespace = "",
}: {
  readonly of: Placed<unknown>;
  readonly namespace?: string;
}) {
  const hasRegions = useAttention().regions.length > 1;
  return (
    <>
      <Tag>{namespace !== "default" && namespace}</Tag>
      <Tag>{hasRegions && `${region}${isOld ? ", last known" : ""}`}</Tag>
    </>
  );
}

function Concerns({ attention }: Props) {
  const jobs = placedRows(attention, ([row]) => row?.jobs ?? []).sort((left, right) =>
    left.row.trouble.localeCompare(right.row.trouble),
  );
  const nodes = placedRows(attention, ([row]) => row?.nodes ?? []);
  const secrets = placedRows(attention, ([row]) => row?.secrets ?? []);
  const away = attention.regions.filter(isAway);
  const sum = (count: (row: Attention) => number): number =>
    attention.rows.reduce((total, row) => total + count(row), 0);
  const more = (total: number, noun: string, href: string) =>
    total > SHOWN_MAX && (
      <li>
        <a href={href}>See {counted(total - SHOWN_MAX, `more ${noun}`)}</a>
      </li>
    );
  if (away.length + jobs.length + nodes.length + secrets.length === 0)
    return (
      <Panel title="Needs attention">
        <Empty
          tone="good"
          title="Everything runs as it should."
          advice="Jobs that are pending or failing, missing nodes and expiring secrets would appear here, each with its reason."
        />
      </Panel>
    );
  return (
    <Panel title="Needs attention">
      <ul class="items">
        {away.map((view) => (
          <li key={view.region}>
            <div class="row">
              <Status word="unreachable" isPill />
              <a class="name" href={pageHref("regions")}>
                {view.region}
              </a>
            </div>
            <p>
              <RegionTrouble view={view} />
            </p>
          </li>
        ))}
        {jobs.slice(0, SHOWN_MAX).map((job) => (
          <JobConcern key={jobHref(job.row, job.region)} job={job} />
        ))}
        {more(
          sum(({ jobTotals }) => jobTotals.troubled),
          "job",
          pageHref("jobs"),
        )}
        {nodes.slice(0, SHOWN_MAX).map((node) => (
          <NodeConcern key={node.row.id} node={node} />
        ))}
        {more(
          sum(({ nodeTotals }) => nodeTotals?.troubled ?? 0),
          "node",
          pageHref("clients"),
        )}
        {secrets.slice(0, SHOWN_MAX).map((secret) => (
          <SecretConcern key={secret.region + secret.row.id} secret={secret} />
        ))}
        {more(secrets.length, "secret", pageHref("tokens"))}
      </ul>
    </Panel>
  );
}

function JobConcern({ job }: { readonly job: Placed<TroubledJob> }) {
  const { row, region } = job;
  return (
    <li>
      <div class="row">
        <Status word={row.trouble} isPill />
        <a class="name" href={jobHref(row, region)}>
          {row.id}
        </a>
        <Place of={job} namespace={row.namespace} />
        <span class="muted small push">
          {row.working} {row.working <= row.wanted && `of ${row.wanted} `}running
        </span>
      </div>
      <JobReason job={row} region={region} />
    </li>
  );
}

function NodeConcern({ node }: { readonly node: Placed<TroubledNode> }) {
  const { id, name, trouble, reason, sinceMs } = node.row;
  return (
    <li>
      <div class="row">
        <Status word={trouble} isPill />
        <a class="name" href={nodeHref(id, node.region)}>
          Node {name}
        </a>
        <Place of={node} />
        <span class="muted small push">
          <Ago timeMs={sinceMs} />
        </span>
      </div>
      <p>{sentence(reason)}</p>
    </li>
  );
}

function SecretConcern({ secret }: { readonly secret: Placed<ExpiringSecret> }) {
  const {
    row: { kind, id, name, namespace, expirationTimeMs },
    region,
  } = secret;
  const [title, href, advice] = {
    token: [`Token ${name || shortId(id)}`, pageHref("tokens", region, { search: id }), "Give its user a new one."],
    certificate: [
      `Certificate ${name}`,
      pageHref("servers", region),
      `Replace the files in the \`tls\` block of ${id}, and send the agent SIGHUP.`,
    ],
    lease: [
      `Vault lease of ${name}`,
      allocationHref(id, region),
      "Its node cannot renew it until Vault answers again.",
    ],
  }[kind] as [string, string, string];
  const isOver = expirationTimeMs < Date.now();
  return (
    <li>
      <div class="row">
        <Status word={isOver ? "expired" : "expiring"} isPill />
        <a class="name" href={href}>
          {title}
        </a>
        <Place of={secret} namespace={namespace} />
      </div>
      <p>
        It {isOver ? "expired" : "expires"} <Ago timeMs={expirationTimeMs} />. <Prose text={advice} />
      </p>
    </li>
  );
}

function Rollouts({ attention }: Props) {
  const rollouts = placedRows(attention, ([row]) => row?.rollouts ?? []).sort(
    (left, right) => Number(isWaiting(right.row)) - Number(isWaiting(left.row)),
  );
  const total = attention.rows.reduce((sum, { jobTotals }) => sum + jobTotals.rollouts, 0);
  return rollouts.length === 0 ? null : (
    <Panel title="Rollouts in progress" note={<Tag>{total}</Tag>}>
      <ul class="items">
        {rollouts.slice(0, SHOWN_MAX).map((rollout) => {
          const { row, region, isOld } = rollout;
          return (
            <li key={row.id}>
              <div class="row">
                <Status word={rolloutStatus(row)} isPill />
                <a class="name" href={jobHref({ namespace: row.namespace, id: row.jobId }, region)}>
                  {row.jobId}
                </a>
                <span class="muted">version {row.jobVersion}</span>
                <Place of={rollout} namespace={row.namespace} />
                <div class="row push">
                  {!isOld && isWaiting(row) && <Actions of={rolloutActions(row, region).slice(0, 1)} />}
                </div>
              </div>
              <p class="muted">{sentence(row.statusDescription)}</p>
              {Object.entries(row.taskGroups ?? {})
                .slice(0, SHOWN_MAX)
                .map(([name, state]) => (
                  <GroupProgress key={name} name={name} state={state} />
                ))}
            </li>
          );
        })}
        {total > SHOWN_MAX && (
          <li>
            <a href={pageHref("jobs")}>See {counted(total - SHOWN_MAX, "more rollout")}</a>
          </li>
        )}
      </ul>
    </Panel>
  );
}

function Changes({ attention }: Props) {
  const { session } = useApp();
  const topics = [
    ...(session.may("job.read") ? ["Job", "Deployment"] : []),
    ...(session.may("nodes.list") ? ["Node"] : []),
  ];
  const regions = attention.regions.filter(({ status }) => status === "current").slice(0, FOLLOWED_REGIONS_MAX);
  const common = {
    mode: "events",
    query: { namespace: "*", index: 1 },
    search: topics.map((topic) => `&topic=${topic}`).join(""),
  } as const;
  const streams = useEachLive<Change>(
    "events.stream",
    ChangeRow,
    regions.map(({ region }) => ({ ...common, region, isSkipped: topics.length === 0 })),
  );
  const changes = regions.flatMap(({ region }, at) =>
    (streams[at]?.rows ?? []).map((row) => ({ row, region, isOld: false })),
  );
  const moments = changes
    .sort((left, right) => left.row.occurredMs - right.row.occurredMs)
    .slice(-CHANGES_MAX)
    .map((change) => {
      const { row, region } = change;
      const href = row.namespace === "" ? nodeHref(row.id, region) : jobHref(row, region);
      const title = (
        <>
          <a class="name" href={href}>
            {row.name}
          </a>
          <Place of={change} namespace={row.namespace} />
        </>
      );
      return {
        timeMs: row.occurredMs,
        tone: toneOf(row.status) === "idle" ? undefined : toneOf(row.status),
        title,
        detail: sentence(row.message),
      };
    });
  return (
    <Panel title="Recent changes">
      {moments.length > 0 ? (
        <Moments of={moments} />
      ) : (
        <Empty
          icon="pulse"
          title="Nothing has changed recently."
          advice="New versions, finished rollouts and the events of nodes appear here."
        />
      )}
    </Panel>
  );
}
