import { useEffect, useMemo, useState } from "preact/hooks";
import type { Result } from "#core/base";
import type { Diagnostic } from "#core/hcl";
import { type DesiredUpdates, Job, type JobDraft, JobPlanResponse, JobSubmission } from "#core/model";
import { encodeJson, encodeJsonDraft, indentJson } from "#core/wire";
import { Field } from "../design/controls.tsx";
import { Empty, Loading, Notice, Panel } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { counted, Prose } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { Diff } from "../parts/diff.tsx";
import { FailureNotice } from "../parts/loaded.tsx";
import { Obstacles } from "../parts/why.tsx";
import type { Action } from "../state/action.ts";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { jobHref } from "../state/links.ts";
import { CodeInput } from "./code-input.tsx";
import { EXAMPLE, JOB_FILE, type JobFile, type Reading, readJobFile, VARIABLES_FILE } from "./job-file.ts";

/** The file is checked when the user has stopped typing for this long. */
const TYPING_PAUSE_MS = 200;

/** A job that has no errors, with the place to which it is sent. */
interface Candidate extends Reading {
  readonly job: JobDraft;
  readonly id: string;
  readonly namespace: string;
  readonly region: string;
}

/** Edits the file of a job, or an example if there is no job. */
export function Editor({ job }: { readonly job: Job | undefined }) {
  const [{ session }, region] = [useApp(), useRegion()];
  const [file, setFile] = useState<JobFile | undefined>(
    job ? undefined : { source: EXAMPLE, variables: "", variableFlags: null },
  );
  useEffect(() => {
    if (!job) return;
    const options = { params: { id: job.id }, query: { region, namespace: job.namespace, version: job.version } };
    const read = async (): Promise<JobFile> => {
      const submission = await session.reads.read("job.submission", JobSubmission, options);
      if (submission.ok) return submission.value;
      const exact = await session.reads.call("job.read", options);
      return {
        source: indentJson(exact.ok ? exact.value.body : encodeJson(Job, job)),
        variables: "",
        variableFlags: null,
      };
    };
    void read().then(setFile);
  }, []);
  return file ? <Workbench initial={file} namespace={job?.namespace} /> : <Loading />;
}

function Workbench({ initial, namespace }: { readonly initial: JobFile; readonly namespace: string | undefined }) {
  const [{ session }, region, [named]] = [useApp(), useRegion(), useParameter("namespace")];
  const [file, setFile] = useState(initial);
  const [reading, setReading] = useState(() => readJobFile(file));
  const [cursor, setCursor] = useState<{ offset: number }>();
  useEffect(() => {
    const timer = setTimeout(() => setReading(readJobFile(file)), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [file]);
  const own = useMemo(() => reading.diagnostics.filter(({ range }) => range?.file === JOB_FILE), [reading]);
  const isEditable = session.may("jobs.register", namespace) || session.may("job.plan", namespace);
  const candidate = reading.file === file ? candidateOf(reading, region, namespace ?? named) : undefined;
  return (
    <div class="columns even">
      <div class="stack">
        <Panel
          title="Job file"
          tools={<span role="status">{reading.job ? <Status word="valid" /> : <Status word="invalid" />}</span>}
        >
          <CodeInput
            initial={initial.source}
            isReadOnly={!isEditable}
            diagnostics={own}
            cursor={cursor}
            change={(source) => setFile((known) => ({ ...known, source }))}
          />
        </Panel>
        {/^\s*variables?\b/m.test(file.source) && (
          <Field
            type="lines"
            label="Values of the variables"
            help="Write one name = value on each line."
            isOptional
            value={file.variables}
            change={(variables) => setFile({ ...file, variables })}
          />
        )}
      </div>
      <div class="stack">
        {reading.diagnostics.length > 0 && (
          <Problems of={reading.diagnostics} show={(offset) => setCursor({ offset })} />
        )}
        {isEditable && <Plan candidate={candidate} />}
      </div>
    </div>
  );
}

function candidateOf(reading: Reading, region: string, namespace: string): Candidate | undefined {
  const { job } = reading;
  if (!job) return undefined;
  const named = job.region === "global" ? "" : job.region;
  return {
    ...reading,
    job,
    id: job.id ?? "",
    namespace: job.namespace || namespace || "default",
    region: named || region,
  };
}

function Problems({ of, show }: { readonly of: readonly Diagnostic[]; readonly show: (offset: number) => void }) {
  return (
    <Panel title="Problems">
      <ul class="items">
        {of.map(({ severity, summary, detail, range, suggestion }, at) => (
          <li key={at}>
            <div class="row">
              <Status word={severity} />
              <strong>{summary}</strong>
              {range?.file === JOB_FILE && (
                <button type="button" class="button push" onClick={() => show(range.start.offset)}>
                  Line {range.start.line}
                </button>
              )}
            </div>
            <p>
              <Prose text={detail} /> {suggestion && `Did you mean "${suggestion}"?`}
            </p>
          </li>
        ))}
      </ul>
    </Panel>
  );
}

/** Offers to run a job once its plan has been shown. A caller who may not plan can run it at once. */
function Plan({ candidate }: { readonly candidate: Candidate | undefined }) {
  const { session } = useApp();
  const [planned, setPlanned] = useState<{ of: Candidate; result?: Result<JobPlanResponse> }>();
  const isCurrent =
    candidate !== undefined && planned?.of.file === candidate.file && planned.of.region === candidate.region;
  const result = isCurrent ? planned.result : undefined;
  const mayPlan = session.may("job.plan", candidate?.namespace);
  const plan = async (of: Candidate): Promise<void> => {
    setPlanned({ of });
    const body = `{"Job":${encodeJsonDraft(Job, of.job)},"Diff":true,"Explain":true}`;
    const options = { params: { id: of.id }, query: { region: of.region, namespace: of.namespace }, body };
    const answer = await session.writes.read("job.plan", JobPlanResponse, options);
    setPlanned((latest) => (latest?.of === of ? { of, result: answer } : latest));
  };
  const tools = (
    <>
      {mayPlan && (
        <button
          type="button"
          class={result?.ok ? "button" : "button primary"}
          disabled={!candidate}
          onClick={() => candidate && void plan(candidate)}
        >
          Plan
        </button>
      )}
      <Actions
        of={[candidate && (result?.ok || !mayPlan) && runJob(candidate, result?.ok ? result.value : undefined)]}
      />
    </>
  );
  const advice = "A plan shows what would change, and whether everything has a place. It changes nothing.";
  return (
    <Panel title="Plan" tools={tools}>
      <div aria-live="polite">
        {result?.ok && <Outcome plan={result.value} region={candidate?.region ?? ""} />}
        {result?.ok === false && (
          <div class="padded">
            <FailureNotice failure={result.failure} />
          </div>
        )}
        {!result &&
          (isCurrent ? <Loading /> : <Empty icon="list" title="Plan the job before you run it." advice={advice} />)}
      </div>
    </Panel>
  );
}

const EFFECTS: readonly (readonly [keyof DesiredUpdates, one: string, several?: string])[] = [
  ["place", "start"],
  ["canary", "start as a canary", "start as canaries"],
  ["destructiveUpdate", "be replaced"],
  ["inPlaceUpdate", "be updated in place"],
  ["migrate", "move"],
  ["stop", "stop"],
  ["preemptions", "be evicted from another job", "be evicted from other jobs"],
];

function effectText({ annotations }: JobPlanResponse): string {
  const groups = Object.values(annotations?.desiredTgUpdates ?? {});
  const parts = EFFECTS.flatMap(([name, one, several = one]) => {
    const count = groups.reduce((sum, group) => sum + group[name], 0);
    return count === 0 ? [] : `${counted(count, "allocation")} will ${count === 1 ? one : several}.`;
  });
  return parts.join(" ") || "No allocation changes.";
}

function Outcome({ plan, region }: { readonly plan: JobPlanResponse; readonly region: string }) {
  const unplaced = Object.keys(plan.failedTgAllocs ?? {});
  return (
    <>
      <ul class="items">
        <li>
          <div class="row">
            <Status word={unplaced.length === 0 ? "ready" : "blocked"} />
            <p>
              {unplaced.length === 0
                ? "Everything has a place."
                : `These groups would have to wait: ${unplaced.join(", ")}.`}
            </p>
          </div>
          <p>{effectText(plan)}</p>
          {plan.quotaEffects?.map(({ quota, resource, used, planned, limit }) => (
            <p key={resource} class="muted">
              In quota {quota}, {resource} goes from {used} to {planned} of {limit}.
            </p>
          ))}
        </li>
        <Obstacles of={plan.explanations} region={region} />
        {plan.warnings && (
          <li>
            <Notice tone="warn">
              <p>{plan.warnings.trim()}</p>
            </Notice>
          </li>
        )}
      </ul>
      {plan.diff && <Diff diff={plan.diff} />}
    </>
  );
}

function runJob({ job, id, namespace, region, file, format }: Candidate, plan: JobPlanResponse | undefined): Action {
  const submission = JSON.stringify({
    Source: file.source,
    Format: format,
    Variables: file.variables,
    VariableFlags: file.variableFlags,
  });
  const check = plan ? `,"EnforceIndex":true,"JobModifyIndex":${plan.jobModifyIndex}` : "";
  const flags = Object.entries(file.variableFlags ?? {}).map((pair) => `-var=${pair.join("=")}`);
  const options = [
    format === "json" && "-json",
    file.variables && `-var-file=${VARIABLES_FILE}`,
    ...flags,
    plan ? `-check-index=${plan.jobModifyIndex}` : "",
  ];
  return {
    label: "Run",
    title: `Run job ${id}`,
    endpoint: "jobs.register",
    region,
    namespace,
    emphasis: "primary",
    effect: () =>
      plan
        ? `${effectText(plan)} If somebody has changed the job since the plan, nothing happens.`
        : "The job is submitted as it is written.",
    command: () => ["job run", options, JOB_FILE],
    run: (_values, call) => call({ body: `{"Job":${encodeJsonDraft(Job, job)},"Submission":${submission}${check}}` }),
    done: `Job ${id} has been submitted.`,
    next: () => jobHref({ namespace, id }, region),
  };
}
