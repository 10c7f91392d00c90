import type { AllocMachine } from "#core/runner";
import { allocPlaces } from "#client/task";
import type { AllocEnvironment, GroupInJob } from "../contract.ts";
import type { HookResult } from "./contract.ts";
import type { HookRunner } from "./hook-runner.ts";
import { hookList } from "./list.ts";
import type { Waiter } from "./shared-run.ts";

interface AllocHost {
  readonly environment: AllocEnvironment;
  readonly hooks: HookRunner;
  readonly machine: Pick<AllocMachine, "tasks">;
  inJob(): GroupInJob;
}

/** Runs the hooks that an allocation needs, on behalf of all tasks that wait for them. */
export function runAllocHooks(host: AllocHost, all: Waiter): Promise<HookResult> {
  const { environment, hooks, machine } = host;
  const places = allocPlaces(environment.allocDirectory, host.inJob().allocation.id);
  const needed = hookList.alloc.filter((hook) => hook.isNeeded(host.inJob(), environment));
  return hooks.run(needed, "", () => ({
    ...host.inJob(),
    ...all,
    environment,
    places,
    added: hooks.added(),
    haveMainTasksEnded: [...machine.tasks].every(({ spec, isDead }) => isDead || spec.stage !== "main"),
  }));
}
