import type { NodeTemplates, NodeTemplatesOptions } from "#client/template";

/** The template engine is large, so a node loads it only when a task needs it. */
export function lazyTemplates(options: NodeTemplatesOptions): () => Promise<NodeTemplates> {
  let loaded: Promise<NodeTemplates> | undefined;
  return () => (loaded ??= import("#client/template").then((engine) => new engine.NodeTemplates(options)));
}
