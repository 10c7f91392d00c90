import { parseArgs } from "node:util";
import { err, ok, type Result } from "#core/base";
import type { Profile } from "./raft/swarm.ts";

/** The parsed arguments of `npm run sim -- …`. */
export interface SimArguments {
  readonly command: (typeof commands)[number];
  readonly seeds: number;
  readonly seed: number | undefined;
  readonly from: number;
  readonly minutes: number | undefined;
  readonly untilFailure: boolean;
  readonly script: string | undefined;
  /** The file to which the client history of a single seed is written, as JSON lines. */
  readonly history: string | undefined;
  readonly jobs: number;
  readonly mutant: string | undefined;
  readonly listFaults: boolean;
  readonly listMutants: boolean;
  readonly experiments: boolean;
  readonly verbose: boolean;
  readonly json: boolean;
  readonly profile: Profile | "all";
}

export const usage = `usage: npm run sim                          a short tour
       npm run sim -- region [options]       whole regions with servers, nodes and jobs
       npm run sim -- federation [options]   up to five regions with shared rules and multi-region jobs
       npm run sim -- raft [options]         simulated Raft clusters
       npm run sim -- gossip [options]       simulated gossip pools
       npm run sim -- log                    a power failure at every step of a small log
       npm run sim -- canary [--seeds N]     canary rollouts (default 10000 of each kind)
       npm run sim -- progressive            the verdicts of progressive deployments (default 10000 of each kind)
       npm run sim -- progressive-regions    progressive deployments through three regions (default 2000 seeds)
       npm run sim -- autoscaler [--seeds N] load curves for the autoscaler (default 10000)
       npm run sim -- deployment [options]   rollouts of job versions (default 50000 seeds)
       npm run sim -- operations [options]   rollouts, drains and lost nodes at the same time (default 5000 seeds)
       npm run sim -- scheduler [options]    the scheduler against a slow model (default 200000 seeds)
       npm run sim:long                      every history of a small cluster

  --seeds N           run N seeds (default 500)
  --from S            begin with seed S (default 1)
  --seed S            run only seed S
  --minutes M         run for M minutes
  --until-failure     run until something fails
  --jobs J            use J threads (default 1)
  --profile P         plain, membership, disk or all
  --script FILE       replay a transcript or a saved failure
  --mutant NAME       put a known bug back into the code
  --history FILE      with --seed: write what the clients saw as JSON lines
  --experiments       with gossip: repeat the measurements in docs/gossip.md; --seeds 0 shortens them
  --list-faults       list the kinds of faults
  --list-mutants      list the known bugs
  --json              print the results as JSON lines
  -v                  print the transcript

exit codes: 0 nothing was found, 1 wrong arguments, 2 an invariant was violated, 3 no progress, 4 the code crashed,
5 too little happened to draw a conclusion
`;

const commands = [
  "tour",
  "region",
  "federation",
  "raft",
  "gossip",
  "log",
  "canary",
  "progressive",
  "progressive-regions",
  "autoscaler",
  "deployment",
  "operations",
  "scheduler",
  "exhaustive",
] as const;
const defaultSeeds = new Map([
  ["canary", 10_000],
  ["progressive", 10_000],
  ["progressive-regions", 2_000],
  ["autoscaler", 10_000],
  ["deployment", 50_000],
  ["operations", 5_000],
  ["scheduler", 200_000],
]);
const profiles = ["plain", "membership", "disk", "all"] as const;

export function parseSimArguments(args: readonly string[]): Result<SimArguments> {
  try {
    return interpret([...args]);
  } catch (error) {
    return err("bad_request", error instanceof Error ? error.message : String(error));
  }
}

function interpret(args: string[]): Result<SimArguments> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      seeds: { type: "string" },
      seed: { type: "string" },
      from: { type: "string" },
      minutes: { type: "string" },
      jobs: { type: "string" },
      script: { type: "string" },
      history: { type: "string" },
      mutant: { type: "string" },
      profile: { type: "string" },
      "until-failure": { type: "boolean" },
      "list-faults": { type: "boolean" },
      "list-mutants": { type: "boolean" },
      experiments: { type: "boolean" },
      verbose: { type: "boolean", short: "v" },
      json: { type: "boolean" },
      help: { type: "boolean", short: "h" },
    },
  });
  const command = commands.find((name) => name === (positionals[0] ?? "tour"));
  if (command === undefined || positionals.length > 1 || values.help) return err("bad_request", "");
  const profile = profiles.find((name) => name === (values.profile ?? "all"));
  if (profile === undefined) return err("bad_request", `no profile is called ${values.profile}`);
  const numbers = ["seeds", "seed", "from", "minutes", "jobs"] as const;
  for (const name of numbers)
    if (values[name] !== undefined && !(Number(values[name]) >= 0))
      return err("bad_request", `--${name} needs a number`);
  const number = (name: (typeof numbers)[number]): number | undefined =>
    values[name] === undefined ? undefined : Number(values[name]);
  return ok({
    command,
    seeds: number("seeds") ?? defaultSeeds.get(command) ?? 500,
    seed: number("seed"),
    from: number("from") ?? 1,
    minutes: number("minutes"),
    jobs: Math.max(1, number("jobs") ?? 1),
    untilFailure: values["until-failure"] ?? false,
    script: values.script,
    history: values.history,
    mutant: values.mutant,
    listFaults: values["list-faults"] ?? false,
    listMutants: values["list-mutants"] ?? false,
    experiments: values.experiments ?? false,
    verbose: values.verbose ?? false,
    json: values.json ?? false,
    profile,
  });
}
