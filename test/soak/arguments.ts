import { parseArgs } from "node:util";
import { err, ok, type Result } from "#core/base";

export interface SoakArguments {
  /**
   * Whether to run each fault only once, without load on the machine and without a record in docs/evidence.md. CI does
   * this.
   */
  readonly isShort: boolean;
  readonly times: number;
  /** The number of times that a takeover trial kills the agent while tasks of all drivers run. */
  readonly kills: number;
  readonly rounds: number | undefined;
  /** The number of trials that run side by side. */
  readonly parallel: number | undefined;
  readonly seed: number;
  /** No trial begins after this number of minutes. */
  readonly minutes: number | undefined;
  /** The number of a group of faults, or the name of one fault. */
  readonly only: string | undefined;
}

export const usage = `usage: npm run soak -- faults [options]   repeat every fault on a busy machine, and add the result to docs/evidence.md
       npm run soak -- rollout [options]  kill agents 100 times during rollouts (ten trials), and add the result too
       npm run soak -- region [options]   kill, pause and cut off servers, and damage their disks (five trials each); needs root
       npm run soak -- secrets [options]  run the faults of Vault and Consul 200 times (20 trials of ten rounds)
       npm run soak -- federation [options]
                                          cut distant regions off during 50 rollouts (two trials of 25 rounds); needs root
       npm run soak -- machine [options]  boot Debian in QEMU, and install, upgrade and purge the package (one trial); needs root
       npm run soak -- ci                 every fault once
       npm run soak -- takeover [options] kill an agent 1,000 times (ten trials) while tasks of all drivers run; needs root

  -times N    repeat each fault N times (default 20)
  -kills N    kill N times in each trial of takeover (default 100 with that command, otherwise 5)
  -rounds N   repeat the faults of region, secrets or federation N times in each trial (the default depends on the fault)
  -parallel N run N trials side by side (default 3, or 1 for takeover)
  -minutes N  begin no trial after N minutes
  -seed N     begin with this seed (default: chosen at random)
  -only ITEM  one fault, by its name or the number of its group

exit codes: 0 every invariant held, 1 a trial failed, 2 usage
`;

const TIMES: ReadonlyMap<string, number> = new Map([
  ["faults", 20],
  ["rollout", 10],
  ["takeover", 10],
  ["region", 5],
  ["secrets", 20],
  ["federation", 2],
  ["machine", 1],
  ["ci", 1],
]);
const ROUNDS: ReadonlyMap<string, number> = new Map([
  ["secrets", 10],
  ["federation", 25],
]);
const SEED_MAX = 2 ** 31;

export function parseSoakArguments(args: readonly string[], anySeed: () => number): Result<SoakArguments> {
  try {
    const { values, positionals } = parseArgs({
      // Options may have one or two dashes, as in all commands of Drover.
      args: args.map((argument) => argument.replace(/^-(?=[a-z]{2})/, "--")),
      allowPositionals: true,
      options: {
        times: { type: "string" },
        kills: { type: "string" },
        rounds: { type: "string" },
        parallel: { type: "string" },
        minutes: { type: "string" },
        seed: { type: "string" },
        only: { type: "string" },
      },
    });
    const [name, ...rest] = positionals;
    const usualTimes = TIMES.get(name ?? "");
    if (usualTimes === undefined || rest.length > 0)
      return err("bad_request", "name one of: faults, rollout, takeover, region, secrets, federation, machine, ci");
    const isShort = name === "ci";
    const times = wholeNumber("times", values.times) ?? usualTimes;
    const seed = wholeNumber("seed", values.seed) ?? anySeed();
    const minutes = wholeNumber("minutes", values.minutes);
    const kills = wholeNumber("kills", values.kills) ?? (name === "takeover" ? 100 : 5);
    return ok({
      isShort,
      times,
      kills,
      rounds: wholeNumber("rounds", values.rounds) ?? ROUNDS.get(name ?? ""),
      parallel: wholeNumber("parallel", values.parallel),
      seed,
      minutes,
      only: values.only ?? (name === "faults" || isShort ? undefined : name),
    });
  } catch (error) {
    return err("bad_request", (error as Error).message);
  }
}

function wholeNumber(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!Number.isInteger(number) || number < 1 || number > SEED_MAX)
    throw new Error(`-${name} needs a whole number from 1`);
  return number;
}
