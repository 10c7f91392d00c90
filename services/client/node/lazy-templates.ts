import type { NodeTemplates, NodeTemplatesOptions } from "#client/template";

/**
 * Returns a function that loads the template engine on first use. The engine is large, and many nodes never need it.
 */
export function lazyTemplates(options: NodeTemplatesOptions): () => Promise<NodeTemplates> {
  let loaded: Promise<NodeTemplates> | undefined;
  return () => (loaded ??= import("#client/template").then((engine) => new engine.NodeTemplates(options)));
}
