/**
 * Runs driver and device plugins, and presents them to the node as drivers and as sources of devices. See
 * docs/plugins.md. Import this module lazily, because it loads gRPC.
 */
export { openPlugins } from "./host.ts";
export { endPluginTasks } from "./leftovers.ts";
export type { PluginSettings } from "./settings.ts";
