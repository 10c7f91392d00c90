import { setMaxListeners } from "node:events";
import { err, ok } from "#core/base";
import { shownIdentities } from "#core/model";
import type { HookMemory, TaskContext, TaskHook } from "./contract.ts";
import { type StoredToken, TaskIdentity, variableOf } from "./task-identity.ts";

const IDENTITIES_PER_TASK_MAX = 32;

/**
 * For each task, the controller that stops the renewals of its latest start. The key is the signal that aborts when the
 * task ends for good.
 */
const renewals = new WeakMap<AbortSignal, AbortController>();

export const identities: TaskHook<readonly StoredToken[]> = {
  name: "identities",
  repeats: "every-start",
  isNeeded: ({ task }) => shownIdentities(task).length > 0,
  async run(context, memory) {
    if (shownIdentities(context.task).length > IDENTITIES_PER_TASK_MAX)
      return err("invalid", `a task may have at most ${IDENTITIES_PER_TASK_MAX} identities with env or file`);
    const all = replaceIdentities(context, memory);
    const env: Record<string, string> = {};
    for (const prepared of await Promise.all(all.map((identity) => identity.prepare()))) {
      if (!prepared.ok) return prepared;
      Object.assign(env, prepared.value.env);
    }
    for (const identity of all) identity.keepRenewing();
    return ok({ env });
  },
  recall({ task }, stored = []) {
    const env: Record<string, string> = {};
    for (const block of shownIdentities(task)) {
      const token = stored.find(({ name }) => name === block.name)?.token;
      if (block.env && token !== undefined) env[variableOf(block)] = token;
    }
    return { env };
  },
  resume(context, memory) {
    for (const identity of replaceIdentities(context, memory)) identity.keepRenewing();
  },
};

function replaceIdentities(context: TaskContext, memory: HookMemory<readonly StoredToken[]>): TaskIdentity[] {
  renewals.get(context.signal)?.abort();
  const abort = new AbortController();
  const { signal } = abort;
  // Every identity listens to this signal. With the default limit on listeners, Node would warn of a leak.
  setMaxListeners(0, signal);
  renewals.set(context.signal, abort);
  context.signal.addEventListener("abort", () => abort.abort(), { signal });
  return shownIdentities(context.task).map((block) => new TaskIdentity(block, { ...context, signal }, memory));
}
