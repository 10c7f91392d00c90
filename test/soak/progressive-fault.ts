import { spawn } from "node:child_process";
import { component, Load, type MeshProvider, ProgressiveRegion, until } from "#test/support";
import { type Fault, Skip, type Trial } from "./fault.ts";

const victims = ["leader", "agent", "Envoy", "Consul"] as const;
type Victim = (typeof victims)[number];

const SETTINGS = 'interval = "5s"\nwarm_up = "2s"\nmax_errors = 3\nfailed_checks = 1';
const GOOD = `${SETTINGS}\ngates = [50]`;
const BAD = 'interval = "5s"\nwarm_up = "2s"\nsteps = [50, 100]';
const BUSY_PROCESSES = 10;

export const progressiveKills: Fault = {
  name: "progressive",
  what: "the leader, the agent, the caller's Envoy and Consul are killed in each phase of progressive deployments; a good version is promoted, and a bad one reverted",
  isLong: true,
  async run(trial) {
    const pairs = victims.flatMap((victim) => (["consul", "nomad"] as const).map((provider) => ({ victim, provider })));
    const all = pairs.filter(({ victim, provider }) => victim !== "Consul" || provider === "consul");
    const first = trial.random.below(all.length);
    await runRounds(trial, [...all.slice(first), ...all.slice(0, first)].slice(0, trial.rounds));
  },
};

export const progressiveUnderLoad: Fault = {
  name: "progressive-load",
  what: "progressive deployments run on a machine at load 10; no request fails while a good version is promoted",
  isLong: true,
  async run(trial) {
    // The processes end by themselves if this one is killed.
    const script = "const parent = process.ppid; while (process.ppid === parent);";
    const busy = Array.from({ length: BUSY_PROCESSES }, () =>
      spawn(process.execPath, ["-e", script], { stdio: "ignore" }),
    );
    trial.afterwards(() => busy.forEach((child) => child.kill("SIGKILL")));
    await runRounds(trial, [{ provider: "consul" }, { provider: "nomad" }] as const);
  },
};

interface Round {
  readonly provider: MeshProvider;
  readonly victim?: Victim;
}

async function runRounds(trial: Trial, rounds: readonly Round[]): Promise<void> {
  if (!component("envoy") || !component("consul")) throw new Skip("Envoy or Consul is not installed");
  const region = new ProgressiveRegion(trial.folder);
  await region.start();
  trial.afterwards(() => region.stop());
  for (const provider of new Set(rounds.map((round) => round.provider))) {
    const name = `api-${provider}`;
    await region.submit(name, provider, { text: "v0", count: 2 });
    const [port = 0] = await region.startCaller(provider, [name]);
    await region.ended(name, 0);
    const service = new KilledRollouts(region, trial, provider, port);
    for (const { victim } of rounds.filter((round) => round.provider === provider)) await service.round(victim);
  }
}

/** Rolls out good and bad versions of one service. */
class KilledRollouts {
  readonly #region: ProgressiveRegion;
  readonly #trial: Trial;
  readonly #provider: MeshProvider;
  readonly #name: string;
  readonly #port: number;
  #version = 0;

  constructor(region: ProgressiveRegion, trial: Trial, provider: MeshProvider, port: number) {
    this.#region = region;
    this.#trial = trial;
    this.#provider = provider;
    this.#name = `api-${provider}`;
    this.#port = port;
  }

  async round(victim: Victim | undefined): Promise<void> {
    const good = await this.#rollOut(victim, { settings: GOOD }, "successful");
    // Requests fail while the caller's own Envoy is down, or while a restarted Consul has not run its checks.
    if (good.failures > 0 && victim !== "Envoy" && victim !== "Consul")
      throw new Error(`requests failed (${this.#provider}, ${victim}): ${JSON.stringify([...good.answers])}`);
    this.#trial.figures.count("requests to good versions", good.sent);
    this.#trial.figures.count(`failed requests with ${victim ?? "nothing"} killed`, good.failures);
    const stable = `v${this.#version}`;
    await this.#rollOut(victim, { settings: BAD, flaw: "errors" }, "failed");
    await this.#region.ended(this.#name, ++this.#version);
    await until(`only ${stable} answers`, async () => {
      const after = new Load(this.#port, 0);
      await after.burst(100);
      await after.stop();
      return after.count(stable) === 100;
    });
  }

  async #rollOut(
    victim: Victim | undefined,
    shape: { settings: string; flaw?: "errors" },
    wanted: string,
  ): Promise<Load> {
    const [region, version, seen] = [this.#region, ++this.#version, new Set<string>()];
    await until("the service answers", () =>
      fetch(`http://127.0.0.1:${this.#port}/`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    const load = new Load(this.#port, 500, 60_000, 512);
    const look = async () => {
      const deployment = await region.deployment(this.#name, version);
      const phase = deployment?.TaskGroups.main.Progressive?.Phase;
      if (!deployment || phase === undefined) return undefined;
      if (deployment.Status !== "running") return deployment;
      const isNew = !seen.has(phase) && (wanted === "successful" || phase === "measuring" || phase === "withdrawing");
      seen.add(phase);
      if (isNew && victim) await this.#kill(victim, phase);
      if (phase === "waiting") await region.command("deployment", "approve", deployment.ID);
      return undefined;
    };
    try {
      await region.submit(this.#name, this.#provider, { text: `v${version}`, count: 2, ...shape });
      const { Status, StatusDescription } = await until(`version ${version} has ended`, look, 600_000, 50);
      if (Status !== wanted)
        throw new Error(`${this.#provider}, ${victim} killed in ${[...seen].join(", ")}: ${StatusDescription}`);
    } finally {
      await load.stop();
    }
    return load;
  }

  async #kill(victim: Victim, phase: string): Promise<void> {
    const region = this.#region;
    this.#trial.figures.count(`kills in the phase ${phase}`);
    if (victim === "leader" || victim === "agent") return region.restart(victim === "leader" ? "server" : "client");
    if (victim === "Consul") return region.consul.kill().then(() => region.consul.run());
    await region.killCallerEnvoy(this.#provider);
  }
}
