import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "#core/base";
import { killStrays } from "#test/support";
import { type Fault, Skip, type Trial } from "./fault.ts";

export type Outcome =
  | { readonly type: "passed" }
  | { readonly type: "skipped"; readonly reason: string }
  | { readonly type: "failed"; readonly reason: string; readonly folder: string };

/** The folders of the trials that are running. */
const open = new Set<string>();

/** Kills all processes of the trials that are running, and removes their folders. */
export function abandonTrials(): void {
  for (const folder of open) {
    killStrays(folder);
    // Some trials mount disks there, which would keep the folder from being removed.
    spawnSync("umount", ["--lazy", ...readdirSync(folder).map((name) => join(folder, name))]);
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Runs a fault once. If it fails, its folder is kept, with the logs of its agents and the reason. */
export async function runTrial(
  fault: Fault,
  seed: number,
  given: Pick<Trial, "kills" | "rounds" | "figures">,
): Promise<Outcome> {
  const folder = mkdtempSync(join(tmpdir(), `drover-soak-${fault.name}-`));
  open.add(folder);
  const cleanups: (() => Promise<unknown> | void)[] = [];
  const afterwards = (cleanup: () => Promise<unknown> | void): void => void cleanups.unshift(cleanup);
  let outcome: Outcome = { type: "passed" };
  try {
    await fault.run({ folder, random: new Prng(seed), ...given, afterwards });
  } catch (error) {
    outcome = outcomeOf(error, folder);
  }
  for (const cleanup of cleanups) {
    try {
      await cleanup();
    } catch (error) {
      if (outcome.type === "passed") outcome = outcomeOf(error, folder);
    }
  }
  killStrays(folder);
  if (outcome.type === "failed") writeFileSync(join(folder, "reason.txt"), `${outcome.reason}\n`);
  else rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  open.delete(folder);
  return outcome;
}

function outcomeOf(error: unknown, folder: string): Outcome {
  if (error instanceof Skip) return { type: "skipped", reason: error.message };
  return { type: "failed", reason: error instanceof Error ? (error.stack ?? error.message) : String(error), folder };
}
