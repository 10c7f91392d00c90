import { readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { failureOf, type Logger, type Timers } from "#core/base";
import { isPrivate } from "#client/supervisor";
import { DEV_PREFIX } from "./data-directory.ts";

/**
 * Stops the tasks of `-dev` agents that were killed, and removes their folders. The folders of running agents are left
 * alone. So are those of other users, because their contents could make an agent that runs as root kill any process and
 * remove any file.
 */
export async function reapDeadDevRuns(timers: Timers, logger: Logger): Promise<void> {
  const names = readdirSync(tmpdir()).filter((name) => name.startsWith(DEV_PREFIX));
  for (const root of names.map((name) => join(tmpdir(), name)).filter(isPrivate)) {
    try {
      const { reapLeftovers } = await import("#client/node");
      const isDead = await reapLeftovers({
        stateDirectory: join(root, "client"),
        allocDirectory: join(root, "alloc"),
        timers,
        logger,
      });
      if (!isDead) continue;
      rmSync(root, { recursive: true, force: true });
      logger.log("info", "removed the files of a killed -dev agent", { folder: root });
    } catch (error) {
      logger.log("warn", "the files of a killed -dev agent cannot be removed", {
        folder: root,
        reason: failureOf(error).message,
      });
    }
  }
}
