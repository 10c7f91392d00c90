import { existsSync } from "node:fs";
import { err, ok, shortId } from "#core/base";
import { events } from "#core/runner";
import { fetchDisk, type Received, stagingOf } from "#client/migration";
import { removeTree } from "#client/task";
import type { AllocContext, AllocHook, HookResult } from "./contract.ts";

/** Fetches the data of the previous allocation from its node. The hook's state is the path of the staging folder. */
export const diskMigration: AllocHook<string> = {
  name: "disk-migration",
  repeats: "never",
  isNeeded: ({ allocation, group }) => group.ephemeralDisk?.migrate === true && allocation.previousAllocation !== "",
  run(context, memory) {
    // The data has come from an allocation on this node, or an earlier agent has fetched it.
    if (existsSync(context.places.root)) return ok({});
    // A poststop task must not start without the data either, because the next allocation would inherit its empty folders.
    if (context.haveMainTasksEnded)
      return err("cancelled", "the main tasks have ended before the data of the previous allocation arrived");
    const saved = memory.save(stagingOf(context.places.root));
    return saved.ok ? migrate(context) : { ok: false, failure: { ...saved.failure, recoverable: true } };
  },
  undo: async (staging) => ok(await removeTree(staging)),
};

/**
 * Fetches the data. If that fails, the hook still succeeds and the tasks start without the data, because a job could
 * otherwise never recover from a lost node.
 */
async function migrate(context: AllocContext): Promise<HookResult> {
  const { allocation, group, places, signal } = context;
  const { clock, timers, disks, logger } = context.environment;
  const data = `the data of allocation ${shortId(allocation.previousAllocation)}`;
  const tell = (message: string): void => context.emit(events.setup(message));
  tell(`Migrating ${data}`);
  const fetched = await fetchDisk({
    root: places.root,
    tasks: (group.tasks ?? []).map(({ name }) => name),
    sizeMib: group.ephemeralDisk?.sizeMb ?? 0,
    clock,
    timers,
    signal,
    open: (hungUp) => disks.open(allocation.id, hungUp),
    delayed: ({ message }) => tell(`Waiting for ${data}: ${message}`),
  });
  if (signal.aborted) return { ok: false, failure: { message: "the migration was stopped", recoverable: true } };
  if (!fetched.ok) logger.log("warn", `${allocation.name} starts without ${data}: ${fetched.failure.message}`);
  tell(
    fetched.ok ? `Migrated ${data}: ${summary(fetched.value)}` : `Starting without ${data}: ${fetched.failure.message}`,
  );
  return ok({});
}

function summary({ files, bytes, skipped, firstSkipped }: Received): string {
  const moved = `${files} ${files === 1 ? "file" : "files"}, ${(bytes / 2 ** 20).toFixed(1)} MiB`;
  return skipped === 0
    ? moved
    : `${moved}; left out ${skipped} that cannot be copied, such as ${JSON.stringify(firstSkipped)}`;
}
