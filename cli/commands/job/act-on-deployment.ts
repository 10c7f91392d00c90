import { product } from "#core/base";
import { type Deployment, DeploymentUpdateResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail } from "#cli/shell";
import { monitorEvaluation } from "./monitor.ts";

/** An action on a deployment: its endpoint, its body, and the words for its messages. */
export interface DeploymentAction {
  readonly endpoint: `deployment.${"fail" | "pause" | "promote" | "unblock" | "skip" | "approve" | "abort"}`;
  readonly body?: object;
  /** The prefix of the error message if the action fails. */
  readonly failure: string;
  /** The last word of the success message, as in `Deployment "…" paused`. Without it, no message is printed. */
  readonly done?: string;
}

export const actionFlags: Command["flags"] = [
  { name: "detach", type: "bool", help: "Returns at once instead of following the rollout." },
  { name: "verbose", type: "bool", help: "Shows ids in full." },
];

export const groupFlag: Command["flags"][number] = {
  name: "group",
  type: "list",
  value: "group",
  help: "Promotes only this group. May be given several times.",
};

/** Selects the groups for a promotion: those that the options name, or all. */
export function promotionBody({ flags }: Context): object {
  const groups = flags.list("group");
  return groups.length === 0 ? { All: true } : { Groups: groups };
}

/** Acts on a deployment, and follows the resulting evaluation. */
export async function actOnDeployment(
  context: Context,
  { id, namespace }: Deployment,
  { endpoint, body, failure, done }: DeploymentAction,
): Promise<number> {
  const { flags, io, api } = context;
  const answer = await api.read(endpoint, DeploymentUpdateResponse, {
    params: { id },
    query: { namespace },
    body: encodeValue({ DeploymentID: id, ...body }),
  });
  if (!answer.ok) return fail(context, `${failure}: `, answer.failure);
  const { evalId, revertedJobVersion } = answer.value;
  const reverted = revertedJobVersion === null ? "" : `. Auto-reverted to job version ${revertedJobVersion}`;
  if (done !== undefined) io.out(`Deployment ${JSON.stringify(id)} ${done}${reverted}\n`);
  // Only a progressive deployment has no evaluation yet, because it fails after its callers have answered.
  if (endpoint === "deployment.abort" && evalId === "")
    io.out("The traffic moves back to the old version. Then the deployment fails, and the job is reverted.\n");
  // After `deployment fail`, there is nothing to follow unless the job reverts to another version. Monitoring would
  // only report the requested failure as an error.
  const isOver = ["deployment.fail", "deployment.abort"].includes(endpoint) && revertedJobVersion === null;
  if (evalId === "" || (isOver && context.program !== product.compatibleName)) return 0;
  if (!flags.bool("detach")) return monitorEvaluation(context, evalId, flags.bool("verbose"));
  io.out(`Evaluation ID: ${evalId}\n`);
  return 0;
}
