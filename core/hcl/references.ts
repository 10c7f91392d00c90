import type { Expression, Traversal } from "./ast.ts";

/**
 * Finds every reference to a name in an expression, including names that a `for` binds. It avoids recursion, because a
 * long chain such as `a + b + c` would overflow the call stack.
 */
export function referencesIn(expression: Expression): Traversal[] {
  const found: Traversal[] = [];
  const waiting: unknown[] = [expression];
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    if (typeof node !== "object" || node === null || node instanceof Map) continue;
    const { kind } = node as { kind?: string };
    if (kind === "traversal") found.push(node as Traversal);
    if (kind === "literal" || kind === "text") continue;
    for (const value of Object.values(node)) if (typeof value === "object" && value !== null) waiting.push(value);
  }
  return found.sort((a, b) => a.start - b.start);
}
