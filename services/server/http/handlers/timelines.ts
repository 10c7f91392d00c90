import { ok } from "#core/base";
import { Timeline } from "#core/model";
import { watchKey } from "#core/store";
import { createdTokenOf, isInNamespace, rowsFrom } from "../pages.ts";
import type { ApiRequest } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";

const watch = () => [watchKey.table("timelines")];

const list: Handler = (request, ports) => {
  const [job, isWanted] = [request.query("job"), isInNamespace(request)];
  return readList<Timeline, Timeline>(
    {
      noun: Timeline,
      watch,
      rows: (store) => rowsFrom(store.timelines.rows, request.options.prefix.toLowerCase(), request),
      isShown: (row) => isWanted(row) && (!job || row.jobId === job || row.parentId === job),
      token: createdTokenOf(request),
      // Filter expressions are evaluated on this stub too, so they cannot be used to probe the content of the logs.
      stub: (row) => ({ ...row, events: null, logs: null }),
      index: (store) => store.tableIndex("timelines"),
    },
    request,
    ports,
  );
};

const read = readOne(
  Timeline,
  "timeline not found",
  watch,
  (store, request) => {
    const timeline = store.timelines.rows.get((request.params["id"] ?? "").toLowerCase());
    return ok(timeline && shownTo(request, timeline));
  },
  (store) => store.tableIndex("timelines"),
);

function shownTo({ caller }: ApiRequest, timeline: Timeline): Timeline {
  const isAllowed = caller.permissions.inNamespace(timeline.namespace, "read-logs");
  return isAllowed || timeline.kind === "deployment" ? timeline : { ...timeline, logs: null, logsHidden: true };
}

export const timelineHandlers = { "timelines.list": list, "timeline.read": read } satisfies Partial<Handlers>;
