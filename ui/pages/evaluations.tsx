import { shortId } from "#core/base";
import { Evaluation } from "#core/model";
import { Empty, Facts, Page, Panel } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Ago, IdLink, numberText } from "../design/text.tsx";
import { evaluationReason, Evaluations } from "../parts/evaluations.tsx";
import { Loaded, RegionChoice } from "../parts/loaded.tsx";
import { useParameter, useRegion } from "../state/app.ts";
import { evaluationHref, jobHref, nodeHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

const LISTED_MAX = 1000;

export function EvaluationsPage() {
  const [id] = useParameter("currentEval");
  const live = useLive("evaluations.list", Evaluation, {
    query: { namespace: "*", reverse: true, per_page: LISTED_MAX },
  });
  const summary = `An evaluation asks the scheduler to look at a job.${live.rows.length === LISTED_MAX ? ` These are the newest ${numberText(LISTED_MAX)}.` : ""}`;
  return (
    <Page title="Evaluations" summary={summary} actions={<RegionChoice />}>
      {id && <Chosen id={id} />}
      <Evaluations live={live} />
    </Page>
  );
}

function Chosen({ id }: { readonly id: string }) {
  const [region, live] = [useRegion(), useLive("evaluation.read", Evaluation, { params: { id } })];
  const other = (otherId: string) => otherId && <IdLink id={otherId} href={evaluationHref(otherId, region)} />;
  return (
    <Panel title={`Evaluation ${shortId(id)}`} note={live.rows[0] && <Status word={live.rows[0].status} isPill />}>
      <Loaded
        live={live}
        empty={
          <Empty
            icon="list"
            title="This region has no such evaluation."
            advice="Finished evaluations are collected after some time."
          />
        }
      >
        {(found) => (
          <Facts
            of={[
              ["Job", <a href={jobHref({ namespace: found.namespace, id: found.jobId }, region)}>{found.jobId}</a>],
              ["Reason", evaluationReason(found)],
              ["Trigger", found.triggeredBy],
              ["Node", found.nodeId && <IdLink id={found.nodeId} href={nodeHref(found.nodeId, region)} />],
              ["Priority", found.priority],
              ["Created", <Ago timeMs={found.createTimeMs} />],
              ["Follows", other(found.previousEval)],
              ["Followed by", other(found.blockedEval || found.nextEval)],
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}
