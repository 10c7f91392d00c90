import type { Regions } from "#federation/region";
import { Rollouts } from "#federation/rollout";
import type { Consensus } from "#server/consensus";
import type { RolloutAudit } from "#server/http";
import { type Jobs, RegionalJobs } from "#server/jobs";
import { defaultGarbageRules } from "#server/leader";
import type { DiskRoom } from "./disk-room.ts";
import { trackedJobVersions } from "./job-limits.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

export interface RolloutsPart {
  readonly rollouts: Rollouts;
  readonly regionalJobs: RegionalJobs;
  /** Call this before consensus starts. The audit log is opened later than the other parts of a server. */
  readonly auditRolloutsWith: (audit: RolloutAudit) => void;
}

interface Parts {
  readonly consensus: Pick<Consensus, "store" | "propose" | "onApplied" | "onLeadership">;
  readonly regions: Regions;
  readonly jobs: Jobs;
  readonly disk: Pick<DiskRoom, "refusal">;
}

/**
 * Connects the rollouts across regions with consensus. The simulator can run this too, so it must do no input or
 * output. Call `rollouts.lead(false)` when the server stops.
 */
export function openRollouts(
  { acl, server }: AgentOptions["settings"],
  { consensus, regions, jobs, disk }: Parts,
  { clock, timers, random, logger }: Pick<Machine, "clock" | "timers" | "random" | "logger">,
): RolloutsPart {
  const common = { store: () => consensus.store, clock, hasAccessControl: acl?.enabled ?? false };
  const regionalJobs = new RegionalJobs({ ...common, region: regions.own, jobs });
  let audit: RolloutAudit | undefined;
  const rollouts = new Rollouts({
    ...common,
    regions,
    // If the disk is full, only the preparation of a new job version is refused. Stopping a job must still work, and so
    // must continuing a rollout that other regions have accepted.
    async propose(command) {
      if (audit && command.name === "rolloutLearn")
        return audit.learn(command.payload.rollout, () => consensus.propose(command));
      const job = command.name === "rolloutPrepare" ? command.payload.claim.job : null;
      const refusal = job ? (disk.refusal ?? (await jobs.prepareGateways(job))) : undefined;
      return refusal ?? consensus.propose(command);
    },
    vet: (wish, from) => audit?.vet(wish, from) ?? regionalJobs.vetForeign(wish),
    trackedVersions: trackedJobVersions(server),
    garbageAgeMs: server?.deployment_gc_threshold ?? defaultGarbageRules.deploymentAgeMs,
    timers,
    random,
    logger: logger.child("rollouts"),
  });
  consensus.onApplied((changes) => rollouts.changed(changes));
  consensus.onLeadership(({ isEstablished }) => rollouts.lead(isEstablished));
  return { rollouts, regionalJobs, auditRolloutsWith: (given) => void (audit = given) };
}
