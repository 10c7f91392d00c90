import { proxiesIn, type TaskGroup } from "#core/model";
import type { AllocRules } from "#core/runner";

/** The longest time for which a stop waits until the proxies of an allocation have finished their requests. */
const DRAIN_LIMIT_NS = 10e9;

export function rulesOf(group: TaskGroup): AllocRules {
  return {
    shutdownDelayNs: group.shutdownDelayNs ?? 0,
    maxRunDurationNs: group.maxRunDurationNs ?? 0,
    drainLimitNs: proxiesIn(group).length > 0 ? DRAIN_LIMIT_NS : 0,
  };
}
