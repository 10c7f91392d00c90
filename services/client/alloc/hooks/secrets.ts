import { err, ok, type Result } from "#core/base";
import type { TaskSecret, Variable } from "#core/model";
import { events } from "#core/runner";
import { isVariablePath } from "#core/variables";
import { interpolate } from "#client/task";
import type { TaskContext, TaskHook } from "./contract.ts";
import { ABORTED } from "./hook-runner.ts";

const SECRETS_MAX = 64;
const MISSING_EVENT_MS = 3_000;

/** Reads the variables that the `secret` blocks of a task name. Their items are kept only in memory. */
export const secrets: TaskHook = {
  name: "secrets",
  repeats: "every-start",
  runsAtTakeover: true,
  isNeeded: ({ task }) => (task.secrets ?? []).length > 0,
  async run(context) {
    const blocks = context.task.secrets ?? [];
    if (blocks.length > SECRETS_MAX)
      return err("too_many", `a task may have at most ${SECRETS_MAX} secret blocks; put more items into each variable`);
    const found = new Map<string, Readonly<Record<string, string>>>();
    for (const block of blocks) {
      const path = pathOf(block, context);
      if (!path.ok) return err("invalid", `secret "${block.name}": ${path.failure.message}`);
      const variable = await awaitVariable(block.name, path.value, context);
      if (!variable) return ABORTED;
      found.set(block.name, variable.items ?? {});
    }
    return ok({ secrets: found });
  },
};

function pathOf({ path: written, config }: TaskSecret, context: TaskContext): Result<string> {
  const own = context.allocation.namespace;
  const { namespace = own, ...others } = config ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return err("invalid", `config may contain only namespace, not ${JSON.stringify(unknown)}`);
  if (namespace !== own)
    return err("denied", `a task can read only the variables of its own namespace; copy the variable to "${own}"`);
  const path = interpolate(written, context.scope()).replace(/^\//, "");
  if (isVariablePath(path)) return ok(path);
  return err("invalid", `${JSON.stringify(written)} is not the path of a variable; use letters, digits and - _ ~ /`);
}

async function awaitVariable(name: string, path: string, context: TaskContext): Promise<Variable | undefined> {
  const { environment, allocation, signal } = context;
  const templates = await environment.templates();
  const message = `Missing: variable ${path}@${allocation.namespace} for secret "${name}"`;
  const timer = environment.timers.after(MISSING_EVENT_MS, () => context.emit(events.template(message)));
  return templates.variable(allocation.namespace, path, signal).finally(() => timer.cancel());
}
