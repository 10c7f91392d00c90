import { err } from "#core/base";
import { Action } from "#core/model";
import { encodeJson, encodeValue } from "#core/wire";
import { indexHeaders } from "../read.ts";
import { failed, json } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

/** Lists the actions of a job's tasks. The index and leader headers have fixed values here, as in Nomad's API. */
const actions: Handler = (request, ports) => {
  const id = request.params["id"] ?? "";
  const job = ports.state.store().job(request.namespace, id);
  if (!job) return failed(err("invalid", `Unknown job ${JSON.stringify(id)}`).failure);
  const items = (job.taskGroups ?? []).flatMap((group) =>
    (group.tasks ?? []).flatMap((task) =>
      (task.actions ?? []).map((action) => {
        const place = encodeValue({ TaskName: task.name, TaskGroupName: group.name });
        return `${encodeJson(Action, action).slice(0, -1)},${place.slice(1)}`;
      }),
    ),
  );
  return json(`[${items.join(",")}]`, { ...indexHeaders(0, ports), "X-Nomad-KnownLeader": "false" });
};

export const jobParts = { "job.actions": actions } satisfies Partial<Handlers>;
