/**
 * Renders the templates of tasks. Rendering happens in a worker process, which is stopped if a template takes too long
 * or uses too much memory. Templates can only read and write files in the folders of their allocation. The caller of
 * this module restarts or signals the task when a template changes.
 */
export { NodeBudget } from "./budget.ts";
export { FILE_BYTES_MAX, readInside } from "./files.ts";
export type { TemplateMarks } from "./history.ts";
export { NodeTemplates, type NodeTemplatesOptions } from "./node-templates.ts";
export type { ApiAnswer, ReadApi } from "./queries.ts";
export type { TaskAccess } from "./sources.ts";
export type { TemplateSettings } from "./settings.ts";
export { rendererLimits, TemplateRenderer } from "./renderer.ts";
export type { Renderer } from "./renderings.ts";
export { TaskTemplates, type TemplateObserver } from "./task-templates.ts";
