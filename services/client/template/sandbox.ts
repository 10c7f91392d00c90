import { isAbsolute, join, normalize } from "node:path";
import { isWithin } from "#client/confined";
import type { Sandbox } from "./protocol.ts";

/** Returns the absolute form of a path in a template. */
export function absolutePath({ base }: Sandbox, path: string): string {
  return normalize(isAbsolute(path) ? path : join(base, path));
}

/**
 * Returns an error message if a path leads out of the sandbox. This only looks at the text of the path; `readInside`
 * also checks links when it opens the file.
 */
export function refusePath(sandbox: Sandbox, path: string): string | undefined {
  const absolute = absolutePath(sandbox, path);
  const isInside = !path.includes("\0") && sandbox.roots.some((root) => isWithin(root, absolute));
  return isInside ? undefined : `'${path}' is outside of sandbox`;
}
