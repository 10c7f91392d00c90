import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { failureOf, ok } from "#core/base";
import type { TaskArtifact } from "#core/model";
import { events } from "#core/runner";
import { parseSource } from "#client/artifact";
import { isWithin } from "#client/confined";
import { interpolateDeep, removeTree, syncTree } from "#client/task";
import type { HookResult, TaskContext, TaskHook } from "./contract.ts";
import { destinationOnNode } from "./destination.ts";

const MIB = 1024 * 1024;

/** Downloads the artifacts in their order, so that a later one can replace files of an earlier one. */
export const artifacts: TaskHook<{ readonly scratch: string }> = {
  name: "artifacts",
  repeats: "never",
  undoneAt: "removal",
  isNeeded: ({ task }) => (task.artifacts ?? []).length > 0,
  async run(context, memory) {
    context.emit(events.downloading("Client is downloading artifacts"));
    for (const block of interpolateDeep(context.task.artifacts, context.scope()) as TaskArtifact[]) {
      // The scratch folder is outside the agent's folders, because Git runs as a user who is not allowed to enter them.
      const scratch = join(tmpdir(), `drover-artifact-${randomUUID()}`);
      const saved = memory.save({ scratch });
      if (!saved.ok) return failed(saved.failure.message, true);
      const done = await download(block, scratch, context);
      await removeTree(scratch);
      if (!done.ok) return done;
    }
    return makeDurable(context);
  },
  undo: async ({ scratch }) => ok(await removeTree(scratch)),
};

async function download(block: TaskArtifact, scratch: string, context: TaskContext): Promise<HookResult> {
  const { job, places, taskPlaces, environment, signal } = context;
  const source = parseSource(block.getterSource, block.getterOptions ?? {});
  if (!source.ok)
    return failed(`the artifact for "${block.relativeDest}" is invalid: ${source.failure.message}`, false);
  const { shown } = source.value;
  const destination = destinationOnNode(block.relativeDest, context);
  const folder = block.getterMode === "file" ? dirname(destination) : destination;
  if (![taskPlaces.root, places.shared].some((root) => isWithin(root, folder)))
    return failed(`artifact destination path escapes alloc directory: "${block.relativeDest}"`, false);
  const wanted = {
    source: source.value,
    mode: block.getterMode,
    headers: block.getterHeaders ?? {},
    isInsecure: block.getterInsecure,
    root: places.root,
    destination,
    owner: block.chown ? context.owner() : undefined,
    scratch,
  };
  const done = await environment.downloader.get(
    { namespace: job.namespace, jobId: job.parentId || job.id },
    wanted,
    signal,
    (bytes) => context.emit(events.downloading(`Received ${(bytes / MIB).toFixed(1)} MiB of ${shown}`)),
    () => context.emit(events.downloading(`Waiting for other downloads on the node before fetching ${shown}`)),
  );
  return done.ok ? ok({}) : failed(`failed to download artifact "${shown}": ${done.failure.message}`, true);
}

/** Syncs the files. A finished hook never runs again, so nothing would repair a file truncated by a power failure. */
async function makeDurable({ places, signal }: TaskContext): Promise<HookResult> {
  try {
    await syncTree(places.root, signal);
    return ok({});
  } catch (thrown) {
    return failed(`failed to write the artifacts to the disk of the node: ${failureOf(thrown).message}`, true);
  }
}

function failed(message: string, recoverable: boolean): HookResult {
  return { ok: false, failure: { message, recoverable, event: events.downloadFailed(message) } };
}
