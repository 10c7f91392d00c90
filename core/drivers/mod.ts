/**
 * Declares the settings of the task drivers: the `config` block of a task, and the one in the agent's `plugin` block.
 * The command line checks job files against the same declarations that the node reads.
 */
export { containerPlugin, containerTask, usualCapabilities } from "./containers.ts";
export {
  envoyPlugin,
  envoyTask,
  execTask,
  isolationPlugin,
  isolationTask,
  javaTask,
  qemuPlugin,
  qemuTask,
} from "./isolated.ts";
export { rawExecPlugin, rawExecTask } from "./raw-exec.ts";
export { type DeclaredSettings, ignoredSettings, readSettings, type SettingValues } from "./settings.ts";
export { builtInDrivers, refuseTaskSettings, taskSettings } from "./table.ts";
