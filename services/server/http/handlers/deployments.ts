import { err, ok, type Result } from "#core/base";
import { DeploymentUpdateResponse, progressiveStatesOf } from "#core/model";
import { bool, list, type Struct, struct, text as textField } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { DeploymentUpdated } from "#server/jobs";
import type { ProgressiveCommand } from "#server/progressive";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

/** The bodies of all actions on deployments. Each action reads its own fields. */
export const ActionBody = struct("DeploymentActionRequest", {
  deploymentId: textField(1),
  pause: bool(2),
  all: bool(3),
  groups: list(4, textField),
  healthyAllocationIds: list(5, textField),
  unhealthyAllocationIds: list(6, textField),
});
type Action = typeof ActionBody extends Struct<infer T> ? T : never;

const idOf = (request: ApiRequest): string => request.params["id"] ?? "";

/** Creates a handler that checks the body and then acts. */
function action(
  act: (id: string, body: Action, ports: HttpPorts) => Promise<Result<DeploymentUpdated>> | Result<DeploymentUpdated>,
): Handler {
  return async (request, ports) => {
    const body = decodeBody(ActionBody, request.body);
    if (!body.ok) return failed(body.failure);
    if (body.value.deploymentId !== idOf(request))
      return failed(err("bad_request", "Deployment ID does not match", { field: "DeploymentID" }).failure);
    return reply(await act(idOf(request), body.value, ports));
  };
}

function reply(updated: Result<DeploymentUpdated>): Reply {
  if (!updated.ok) return failed(updated.failure);
  const { index, evalId, revertedJobVersion } = updated.value;
  const evalCreateIndex = evalId === "" ? 0 : index;
  const body = { evalId, evalCreateIndex, deploymentModifyIndex: index, revertedJobVersion, index };
  return json(encodeJson(DeploymentUpdateResponse, body), writeHeaders(index));
}

const fail: Handler = async (request, ports) => reply(await ports.deployments.fail(idOf(request)));

/** Creates the handler of a command for the steps of a progressive deployment. */
function steer(command: ProgressiveCommand): Handler {
  return action(async (id, { groups }, ports) => {
    const deployment = ports.state.store().deployments.get(id);
    if (!deployment) return err("invalid", "deployment not found");
    const movesTraffic = progressiveStatesOf(deployment).some(({ phase }) => phase !== "ended");
    if (command === "abort" && !movesTraffic) return ports.deployments.fail(id);
    const done = await ports.progressive.obey(id, command, groups ?? []);
    return done.ok ? ok({ index: done.value, evalId: "", revertedJobVersion: null }) : done;
  });
}

export const deploymentWrites = {
  "deployment.skip": steer("skip"),
  "deployment.approve": steer("approve"),
  "deployment.abort": steer("abort"),
  "deployment.fail": fail,
  "deployment.pause": action((id, { pause }, ports) => ports.deployments.pause(id, pause)),
  "deployment.promote": action((id, { all, groups }, ports) => ports.deployments.promote(id, all, groups ?? [])),
  "deployment.unblock": action((id, _, ports) => ports.deployments.unblock(id)),
  "deployment.health": action((id, { healthyAllocationIds, unhealthyAllocationIds }, ports) =>
    ports.deployments.setHealth(id, healthyAllocationIds ?? [], unhealthyAllocationIds ?? []),
  ),
} satisfies Partial<Handlers>;
