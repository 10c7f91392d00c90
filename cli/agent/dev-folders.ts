/**
 * A `-dev` agent removes the two folders of its client when it exits. If the user has named them, they may hold the
 * state of a permanent agent, or files that have nothing to do with Drover. The agent therefore takes only folders that
 * are empty, or that another `-dev` agent has left behind because it was killed.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { err, failureOf, ok, type Result } from "#core/base";
import type { DataDirectory } from "./data-directory.ts";
import type { AgentOptions } from "./options.ts";

/** This file in the client's state says that a `-dev` agent owns it. It contains the path of the allocations. */
const MARK = "dev";

/** Refuses to start a `-dev` agent that would remove files which it has not created. Changes nothing. */
export function checkDevFolders({ isDev, clientEnabled, dataDir, settings }: AgentOptions): Result<void> {
  if (!isDev || !clientEnabled) return ok(undefined);
  const inData = (name: string): string | undefined => (dataDir === "" ? undefined : join(dataDir, name));
  const state = settings.client?.state_dir ?? inData("client");
  const alloc = settings.client?.alloc_dir ?? inData("alloc");
  const isMarked = state !== undefined && existsSync(join(state, MARK));
  try {
    const owned = isMarked ? [resolve(state), readFileSync(join(state, MARK), "utf8")] : [];
    const used = [state, alloc]
      .flatMap((folder) => (folder === undefined ? [] : [resolve(folder)]))
      .find((folder) => !owned.includes(folder) && existsSync(folder) && readdirSync(folder).length > 0);
    if (used === undefined) return ok(undefined);
    return err("conflict", `${used} is not empty, and an agent with -dev would remove it when it exits`, {
      hint: "leave out -dev to continue with an agent's data, or name an empty folder",
    });
  } catch (error) {
    return unusable(error);
  }
}

/** Records whether the next `-dev` agent may take the client's folders. A permanent agent makes them its own. */
export function markDevFolders({ isDev, clientEnabled }: AgentOptions, directory: DataDirectory): Result<void> {
  if (!clientEnabled) return ok(undefined);
  const mark = join(directory.clientState, MARK);
  try {
    if (isDev) writeFileSync(mark, resolve(directory.allocations));
    else rmSync(mark, { force: true });
    return ok(undefined);
  } catch (error) {
    return unusable(error);
  }
}

function unusable(error: unknown): Result<never> {
  return err("io", `the folders of the client: ${failureOf(error).message}`, {
    hint: "make sure that the agent may write there, and that the disk has room",
  });
}
