import type { DriverContext } from "#client/driver/contract";

/** The agent's configuration of its plugins. */
export interface PluginSettings {
  readonly directory: string;
  /** The `plugin` blocks, by their labels. */
  readonly blocks: ReadonlyMap<string, { readonly args?: readonly string[]; readonly config?: unknown }>;
  /** The ports on which plugins may listen for their own helper programs. */
  readonly ports: { readonly min: number; readonly max: number };
}

/** Describes how a plugin is started. It is stored, so that tasks can be stopped without the agent's configuration. */
export interface PluginLaunch {
  readonly program: string;
  readonly args: readonly string[];
  readonly config: Readonly<Record<string, unknown>>;
  readonly ports: PluginSettings["ports"];
  readonly processor: { readonly cores: number; readonly mhz: number; readonly totalMhz: number };
}

export type PluginContext = Pick<
  DriverContext,
  "stateDirectory" | "supervisor" | "hostEnv" | "timers" | "logger" | "closed"
>;
