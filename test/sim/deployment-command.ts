import type { SimArguments } from "./arguments.ts";
import { runDeploymentSeed } from "./deployment/run.ts";
import { exitCodes, type SimOutput } from "./output.ts";

/** Runs simulated rollouts by seed, until an invariant is violated. The transcript of that seed shows what happened. */
export function runDeployments(args: SimArguments, output: SimOutput): number {
  const [from, count] = args.seed === undefined ? [args.from, args.seeds] : [args.seed, 1];
  let [successful, failed] = [0, 0];
  for (let seed = from; seed < from + count; seed++) {
    const result = runDeploymentSeed(seed);
    successful += result.successful;
    failed += result.failed;
    if (args.verbose || result.broken !== undefined) output.write(`seed ${seed}${result.transcript}`);
    if (result.broken === undefined) continue;
    output.write(`${result.broken}\nnpm run sim -- deployment --seed ${seed} -v\n`);
    return exitCodes.safety;
  }
  output.write(`${count} seeds: ${successful} deployments were successful, ${failed} failed; every invariant held\n`);
  return exitCodes.clean;
}
