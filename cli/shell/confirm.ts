import type { Context } from "./context.ts";

/** Asks a question on the terminal. Ctrl-C counts as no. */
export async function confirm({ signal }: Context, question: string): Promise<boolean> {
  const { createInterface } = await import("node:readline/promises");
  const prompt = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return /^y(es)?$/i.test((await prompt.question(`${question} [y/N] `, { signal })).trim());
  } catch {
    return false;
  } finally {
    prompt.close();
  }
}
