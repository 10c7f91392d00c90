import { err, ok, type Result, shortId } from "#core/base";
import { type Deployment, deploymentStateOf, isCanarying } from "#core/model";
import { relapsesOf, type Store } from "#core/store";

/** Refuses to promote groups with a canary that was healthy but does not work now. The state machine checks the rest. */
export function checkPromotion(
  store: Store,
  deployment: Deployment,
  groups: readonly string[],
  nowMs: number,
): Result<void> {
  for (const [slot, fromMs] of relapsesOf(store, deployment, nowMs)) {
    const group = store.allocations.groupAt(slot);
    const state = deploymentStateOf(deployment, group);
    if (!state || !isCanarying(state) || state.progressive || !groups.includes(group)) continue;
    const id = shortId(store.allocations.idAt(slot));
    const trouble = fromMs === Infinity ? "is not running" : "has not run for min_healthy_time since its restart";
    return err("bad_request", `a task of canary ${id} in group ${JSON.stringify(group)} ${trouble}`, {
      hint: `\`drover alloc status ${id}\` shows why; try again when the canary works`,
    });
  }
  return ok(undefined);
}
