import type { Settings, Tree } from "./key.ts";
import { agentKeys } from "./keys.ts";
import { mergeTrees } from "./merge.ts";
import type { ConfigFile } from "./read.ts";

/** The merged settings of all files. */
export type AgentSettings = Settings<typeof agentKeys>;

/** Merges files in the given order, so that later files override earlier ones. */
export function mergeFiles(files: readonly ConfigFile[]): AgentSettings {
  return files.reduce<Tree>((merged, file) => mergeTrees(merged, file.tree, agentKeys), {}) as AgentSettings;
}
