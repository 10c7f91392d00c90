import { ok, type Prng } from "#core/base";
import { awaitsPromotion, isDeploymentActive, type RolloutRecord } from "#core/model";
import type { Federation, Site } from "./federation.ts";
import { drawJob } from "./jobs.ts";
import { ruleUnrest } from "./rest.ts";
import { rulesOf } from "./rule-checks.ts";
import type { JobKind } from "./scenario.ts";
import type { Users } from "./users.ts";

/** The time that the regions get to agree by themselves before the operator uses `-force`. */
const PATIENCE_MS = 10_000;

/**
 * Simulates a human operator after the faults have ended. It does only what the documentation asks for, because any
 * other help could hide a rollout or a replication that is stuck.
 */
export class Operator {
  readonly #federation: Federation;
  readonly #users: Users;
  readonly #random: Prng;
  #patientUntilMs: number;

  constructor(users: Users) {
    const { world } = users.federation;
    this.#federation = users.federation;
    this.#users = users;
    this.#random = world.randomOf("operator");
    this.#patientUntilMs = world.nowMs + PATIENCE_MS;
  }

  act(): void {
    if (!this.#users.isIdle) return;
    const { living, scenario, world } = this.#federation;
    for (const site of living) this.#continueDeployments(site);
    if (scenario.removesLostRegion) this.#removeLostServers();
    for (const jobId of scenario.jobs) this.#dropLostRegion(jobId);
    if (world.nowMs < this.#patientUntilMs || ruleUnrest(this.#federation).next().done) return;
    this.#patientUntilMs = world.nowMs + PATIENCE_MS;
    this.#mendAuthority();
  }

  #continueDeployments(site: Site): void {
    for (const deployment of site.store.deployments.values()) {
      const { id, jobId, status, taskGroups } = deployment;
      const { healthyAllocs = 0, autoPromote = true } = taskGroups?.["main"] ?? {};
      if (status === "paused")
        void this.#users.send(site, `resume ${jobId}`, ({ services }) => services.deployments.pause(id, false));
      else if (status === "running" && awaitsPromotion(deployment) && !autoPromote && healthyAllocs > 0)
        void this.#users.send(site, `promote ${jobId}`, ({ services }) => services.deployments.promote(id, true, []));
    }
  }

  #removeLostServers(): void {
    const { living, sites } = this.#federation;
    const lost = sites.find(({ isLost }) => isLost);
    const site = lost && living.find(({ region }) => region.leader?.process?.federation.regions.isReachable(lost.name));
    if (!site) return;
    for (const { host } of lost.region.servers)
      void this.#users.send(site, `remove ${host.name}`, ({ membership }) =>
        membership.forceLeave(`${host.name}.${lost.name}`, false).then(ok),
      );
  }

  /** If a region is waiting for one that is lost for good, submits the job again without the lost region. */
  #dropLostRegion(jobId: JobKind): void {
    const { living, sites } = this.#federation;
    const lost = sites.find(({ isLost }) => isLost)?.name;
    const waits = ({ claims, rollout }: RolloutRecord): boolean =>
      (claims ?? []).some((claim) => claim.rollout.coordinator === lost) ||
      (rollout?.regions ?? []).some(
        (part) => part.name === lost && isDeploymentActive(part) && !(part.isLeaving && part.status === "pending"),
      );
    const site = living.find(({ store }) => [store.rollouts.get("default", jobId) ?? []].flat().some(waits));
    const names = living.map(({ name }) => name);
    if (site) void this.#users.run(site, drawJob(jobId, names, this.#random, false));
  }

  #mendAuthority(): void {
    const { living, sites, bestInformed: best } = this.#federation;
    const named = this.#federation.site(best.follows);
    const isHeld = !named.isLost && named.isHolder && named.authority?.id === best.authority?.id;
    const sources = [named.name, best.authority?.previous];
    const hasLostRules = sites.some(({ name, isLost, life }) => sources.includes(name) && (isLost || life > 1));
    // Two authorities with epoch 1 never replace each other, so both remain until the operator chooses one.
    const hasTwin =
      best.authority?.epoch === 1 &&
      living.some(({ authority }) => authority?.epoch === 1 && authority.id !== best.authority?.id);
    if ((!isHeld && hasLostRules) || hasTwin) return void this.#users.setAuthority(best, best.name, true);
    const stray = living.find((site) => site !== named && this.#keepsOwnRules(site, named));
    if (stray) void this.#users.setAuthority(stray, named.name, true);
  }

  /**
   * Whether a region refuses to copy the rules of `holder`. It does so if it accepted writes before it knew the real
   * authority. It also does so if it is configured with a different authority than the others, which happens only after
   * a region has returned with empty disks.
   */
  #keepsOwnRules({ store, authority, follows }: Site, holder: Site): boolean {
    if (authority && !store.sharing.row?.hasJoined && rulesOf(store) !== "") return true;
    const isForeign = authority ? authority.origin !== holder.authority?.origin : follows !== holder.name;
    return isForeign && this.#federation.sites.some(({ life }) => life > 1);
  }
}
