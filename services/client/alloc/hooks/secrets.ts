import { err, ok, type Result } from "#core/base";
import type { TaskSecret, Variable } from "#core/model";
import { events } from "#core/runner";
import { isVariablePath } from "#core/variables";
import { interpolate } from "#client/task";
import type { TaskContext, TaskHook } from "./contract.ts";
import { ABORTED } from "./hook-runner.ts";
import { LeasedBlocks, type StartedLeases } from "./leased-blocks.ts";
import { vaultItems } from "./vault-secret.ts";

const SECRETS_MAX = 64;
const SERVER_PATIENCE_MS = 5_000;

/** The variables that a task has last read, by their paths. The key is the signal that aborts when the task ends for good. */
const lastRead = new WeakMap<AbortSignal, Map<string, Variable>>();

/**
 * Reads the variables and Vault secrets that the `secret` blocks of a task name. The hook does not write their values
 * to disk.
 */
export const secrets: TaskHook<StartedLeases> = {
  name: "secrets",
  repeats: "every-start",
  runsAtTakeover: true,
  isOptionalAtTakeover: true,
  isNeeded: ({ task }) => (task.secrets ?? []).length > 0,
  async run(context, memory) {
    const blocks = context.task.secrets ?? [];
    if (blocks.length > SECRETS_MAX)
      return err("too_many", `a task may have at most ${SECRETS_MAX} secret blocks; put more items into each variable`);
    const found = new Map<string, Readonly<Record<string, string>>>();
    const leases = new LeasedBlocks(context, memory);
    context.control.keepOpen(leases);
    for (const block of blocks) {
      const isInVault = block.provider === "vault";
      const items = await (isInVault ? vaultItems(block, context, leases) : variableItems(block, context));
      if (!items) return ABORTED;
      if (!items.ok) return err(items.failure.code, `secret "${block.name}": ${items.failure.message}`);
      found.set(block.name, items.value);
    }
    leases.check();
    return ok({ secrets: found });
  },
};

async function variableItems(
  block: TaskSecret,
  context: TaskContext,
): Promise<Result<Record<string, string>> | undefined> {
  const path = pathOf(block, context);
  const variable = path.ok ? await awaitVariable(block.name, path.value, context) : path;
  return variable?.ok ? ok(variable.value.items ?? {}) : variable;
}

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

/**
 * Waits for a variable. If no server answers in time, it returns the value that the task read last, so that the task
 * can restart during an outage.
 */
async function awaitVariable(name: string, path: string, context: TaskContext): Promise<Result<Variable> | undefined> {
  const { environment, allocation, signal } = context;
  const templates = await environment.templates();
  const known = lastRead.get(signal) ?? new Map<string, Variable>();
  lastRead.set(signal, known);
  const subject = `variable ${path}@${allocation.namespace} for secret "${name}"`;
  const givenUp = new AbortController();
  const timer = environment.timers.after(SERVER_PATIENCE_MS, () => {
    const outcome = known.has(path) ? "uses the previous value of" : "waits for";
    context.emit(events.template(`No server has answered, so the task ${outcome} ${subject}`));
    if (known.has(path)) givenUp.abort();
  });
  let isMissing = false;
  const variable = await templates.variable(context, path, AbortSignal.any([signal, givenUp.signal]), () => {
    timer.cancel();
    known.delete(path);
    if (!isMissing) context.emit(events.template(`Missing: ${subject}`));
    isMissing = true;
  });
  timer.cancel();
  if (variable?.ok) known.set(path, variable.value);
  else if (variable) known.delete(path);
  const previous = known.get(path);
  return signal.aborted ? undefined : (variable ?? (previous && ok(previous)));
}
