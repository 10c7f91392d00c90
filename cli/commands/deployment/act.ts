import { actionFlags, actOnDeployment, type DeploymentAction } from "#cli/commands/job";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findDeployment } from "./find.ts";

/**
 * Returns the common parts of the commands that act on a deployment. `doing` is the verb for the error message, such as
 * "pausing".
 */
export function deploymentAction(
  doing: string,
  action: Omit<DeploymentAction, "failure">,
  bodyOf?: (context: Context) => object,
): Pick<Command, "usage" | "usesApi" | "flags" | "run"> {
  const run = async (context: Context): Promise<number> => {
    const [wanted, ...others] = context.args;
    if (wanted === undefined || others.length > 0)
      return failUsage(context, "This command takes one argument: <deployment id>");
    const found = await findDeployment(context, wanted);
    if (!found.ok) return fail(context, "", found.failure);
    const body = bodyOf?.(context) ?? action.body ?? {};
    return actOnDeployment(context, found.value, { ...action, body, failure: `Error ${doing} deployment` });
  };
  return { usage: "[options] <deployment id>", usesApi: true, flags: actionFlags, run };
}

/** Returns the common parts of the commands that act on the steps of a progressive deployment. */
export function stepAction(
  doing: string,
  action: Omit<DeploymentAction, "failure">,
): ReturnType<typeof deploymentAction> {
  const help = "Acts only on this group. May be given several times.";
  return {
    ...deploymentAction(doing, action, ({ flags }) => ({ Groups: flags.list("group") })),
    flags: [{ name: "group", type: "list", value: "group", help }],
  };
}
