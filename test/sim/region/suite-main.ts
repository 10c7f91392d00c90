/**
 * Runs scenarios for `suite.ts`. All tests of a file share this process, because loading and JIT-compiling the server code
 * takes as long as dozens of seeds. All mutants are patched in at once, and `globalThis.activeMutant` selects one.
 */
import { register } from "node:module";
import { orThrow } from "#core/base";
import { parseSimArguments } from "../arguments.ts";
import { federationMutants } from "../mutants/federation-patches.ts";
import { regionMutants } from "../mutants/region-patches.ts";

const command = process.argv[2] ?? "";
const data = (command === "region" ? regionMutants : federationMutants).map(({ name, file, from, to }) => ({
  name,
  file,
  from,
  to: `(globalThis.activeMutant === "${name}" ? (${to}) : (${from}))`,
}));
register("../mutants/hooks.js", import.meta.url, { data });
const { runRegions } = await import("../region-command.ts");

async function answer(argv: readonly string[]): Promise<void> {
  const args = orThrow(parseSimArguments([command, ...argv]));
  const texts: string[] = [];
  Object.assign(globalThis, { activeMutant: args.mutant });
  const code = await runRegions(args, { write: (text) => void texts.push(text) });
  process.send?.({ code, out: texts.join("") });
}

process.on("message", (argv: readonly string[]) => void answer(argv));
