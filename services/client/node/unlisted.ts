import type { Logger } from "#core/base";
import type { AllocRunner } from "#client/alloc";

const HINT =
  "its job or this node was removed, or the servers have gone back to a snapshot or an old copy of their data directory; run the job again if you still need it";

/** Stops an allocation that the servers no longer have. Only this log can say why, because they know nothing of it. */
export function stopUnlisted(runner: AllocRunner, logger: Logger): void {
  const { id: allocId, name } = runner.allocation;
  if (!runner.isStopping)
    logger.log("warn", `${name} stops, because the servers no longer list it`, { allocId, hint: HINT });
  runner.stop(false);
}
