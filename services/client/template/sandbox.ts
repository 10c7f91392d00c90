import { dirname, isAbsolute, join, normalize } from "node:path";
import { isWithin } from "#client/confined";
import type { Sandbox } from "./protocol.ts";

/** Resolves a path that a template uses to an absolute path on the host. */
export function absolutePath({ base, isIsolated }: Sandbox, path: string): string {
  const absolute = normalize(isAbsolute(path) ? path : join(base, path));
  if (!isIsolated || isWithin(dirname(base), absolute)) return absolute;
  if (isWithin("/alloc", absolute)) return join(dirname(base), absolute);
  return isWithin("/local", absolute) || isWithin("/secrets", absolute) ? join(base, absolute) : absolute;
}

/**
 * Returns an error message if a path leads out of the sandbox. This only looks at the text of the path; `readInside`
 * also checks links when it opens the file.
 */
export function refusePath(sandbox: Sandbox, path: string): string | undefined {
  const absolute = absolutePath(sandbox, path);
  const isInside =
    !path.includes("\0") && (sandbox.readsAllFiles || sandbox.roots.some((root) => isWithin(root, absolute)));
  return isInside ? undefined : `'${path}' is outside of sandbox`;
}
