/** Loaded before the simulator (`node --import`) to run a mutant. DROVER_MUTANT contains its name. */
import { register } from "node:module";
import type { initialize } from "./hooks.ts";
import { mutants } from "./patches.ts";

const name = process.env["DROVER_MUTANT"];
const mutant = mutants.find((candidate) => candidate.name === name);
if (mutant === undefined) throw new Error(`no mutant is called ${name}`);
const data: Parameters<typeof initialize>[0] = [mutant];
register("./hooks.js", import.meta.url, { data });
