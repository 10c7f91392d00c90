import { backoffMs, err, ok, type Result, uuidFrom } from "#core/base";
import type { RolloutPrepare } from "#core/fsm";
import { JOB_REGIONS_MAX, type Rollout } from "#core/model";
import {
  commandToLearn,
  type Inspection,
  inspectionOf,
  type JobWish,
  type Proposal,
  proposalOf,
  refusedBy,
  regionsToAsk,
  type RolloutAccepted,
  rolloutMessages,
  type RolloutRequest,
  type Survey,
} from "#core/rollout";
import type { RolloutPorts, Vet } from "./ports.ts";

/** The time limit for a region to check a job or store a claim. It is long enough for an election. */
const ANSWER_MS = 10_000;
/**
 * The maximum number of attempts for a submission. It is retried if somebody else changes the same job, or if the
 * caller's token has not been replicated yet.
 */
const ATTEMPTS_MAX = 8;
const BACKOFF = { firstMs: 100, longestMs: 2000 };
/** The maximum number of submissions that a leader coordinates at once. */
const SUBMISSIONS_MAX = 256;
/** The maximum number of regions in a rollout, including those that leave. */
const ROLLOUT_REGIONS_MAX = 3 * JOB_REGIONS_MAX;

/** Commits a change of a job in all its regions or in none. After the commit, each region's `Driver` takes over. */
export class Coordinator {
  readonly #ports: RolloutPorts;
  readonly #deciding = new Set<string>();
  #submissions = 0;

  constructor(ports: RolloutPorts) {
    this.#ports = ports;
  }

  /** Whether this server may still commit the rollout. Otherwise its claim is left over, and must be released. */
  isDeciding(rolloutId: string): boolean {
    return this.#deciding.has(rolloutId);
  }

  async submit(request: RolloutRequest, vetHere: Vet): Promise<Result<RolloutAccepted>> {
    if (this.#submissions >= SUBMISSIONS_MAX)
      return err("too_many", `${SUBMISSIONS_MAX} multi-region jobs are being submitted`, { hint: "try again soon" });
    this.#submissions++;
    return this.#submit(request, vetHere).finally(() => this.#submissions--);
  }

  async #submit(request: RolloutRequest, vetHere: Vet): Promise<Result<RolloutAccepted>> {
    const { regions, random, timers } = this.#ports;
    for (let attempt = 1; ; attempt++) {
      const survey = await this.#survey(request, vetHere);
      const proposal = survey.ok ? proposalOf(request, survey.value, regions.own, uuidFrom(random)) : survey;
      const result = proposal.ok ? await this.#carryOut(proposal.value) : proposal;
      if (result.ok || attempt === ATTEMPTS_MAX) return result;
      if (result.failure.code !== "conflict" && result.failure.code !== "unauthenticated") return result;
      await new Promise<void>((resolve) => timers.after(backoffMs(BACKOFF, attempt - 1, random), resolve));
    }
  }

  /** Asks the regions of the job, and then the regions that their answers name. */
  async #survey(request: RolloutRequest, vetHere: Vet): Promise<Result<Survey>> {
    const { regions } = this.#ports;
    const survey = new Map<string, Result<Inspection>>();
    for (;;) {
      const names = regionsToAsk(request, regions.own, survey, regions.names());
      if (names.length === 0) return ok(survey);
      if (survey.size + names.length > ROLLOUT_REGIONS_MAX)
        return err("bad_request", `the change concerns more than ${ROLLOUT_REGIONS_MAX} regions`, {
          hint: "remove fewer regions from the job at once",
        });
      const asked = names.map(async (name) => [name, await this.#inspect(name, request, vetHere)] as const);
      for (const [name, answer] of await Promise.all(asked)) survey.set(name, answer);
    }
  }

  async #inspect(region: string, request: RolloutRequest, vetHere: Vet): Promise<Result<Inspection>> {
    const { regions } = this.#ports;
    const isTarget = request.targets.includes(region);
    const wish = isTarget ? request.wish : { ...request.wish, job: "", submission: null };
    if (region === regions.own) return inspect(this.#ports, wish, vetHere);
    const hint = `the token is valid only in region ${JSON.stringify(regions.own)}; use a global token`;
    if (wish.credential.kind === "local") return err("denied", "Permission denied", { hint });
    // A region that is not a target is skipped while it is unreachable. It may be gone for good, and waiting for it
    // would delay every submission.
    if (!isTarget && !regions.isReachable(region)) return err("no_path", "No path to region");
    return regions.send(region, rolloutMessages.inspect, wish, { timeoutMs: ANSWER_MS });
  }

  async #carryOut({ rollout, prepares, warnings }: Proposal): Promise<Result<RolloutAccepted>> {
    const { store } = this.#ports;
    this.#deciding.add(rollout.id);
    const decided = await this.#decide(rollout, prepares).finally(() => this.#deciding.delete(rollout.id));
    if (!decided.ok) return decided;
    const index = store().lastIndex;
    const evalId = store().evaluations.get(decided.value)?.id ?? "";
    const jobModifyIndex = store().rollouts.newestJob(rollout.namespace, rollout.jobId)?.jobModifyIndex ?? index;
    return ok({ rolloutId: rollout.id, evalId, index, jobModifyIndex, warnings });
  }

  /** Stores the claims and commits the rollout. Returns the id that an evaluation in this region would have. */
  async #decide(rollout: Rollout, [own, ...others]: readonly RolloutPrepare[]): Promise<Result<string>> {
    const { store, propose, regions } = this.#ports;
    if (!own) return ok("");
    const claimed = await propose({ name: "rolloutPrepare", payload: own });
    if (!claimed.ok) return claimed;
    const refusals = await Promise.all(others.map((prepare) => this.#prepare(prepare)));
    const refusal = refusals.find((each) => each !== undefined);
    const commit = refusal ? undefined : commandToLearn(store(), rollout, this.#ports);
    if (commit?.name !== "rolloutLearn") {
      const name = { namespace: rollout.namespace, jobId: rollout.jobId, id: rollout.id };
      // A region that misses this message asks about its claim later.
      for (const { region } of others)
        void regions.send(region, rolloutMessages.release, name, { timeoutMs: ANSWER_MS });
      await propose({ name: "rolloutRelease", payload: name });
      return refusal ?? OVERTAKEN;
    }
    const written = await propose(commit);
    if (!written.ok) return { ok: false, failure: { ...written.failure, hint: UNCERTAIN_HINT } };
    const isCommitted = store().rollouts.get(rollout.namespace, rollout.jobId)?.rollout?.id === rollout.id;
    return isCommitted ? ok(commit.payload.evaluationId) : OVERTAKEN;
  }

  async #prepare(prepare: RolloutPrepare): Promise<Result<never> | undefined> {
    const { region } = prepare;
    const answer = await this.#ports.regions.send(region, rolloutMessages.prepare, prepare, { timeoutMs: ANSWER_MS });
    return answer.ok ? undefined : refusedBy(region, answer.failure);
  }
}

const OVERTAKEN = err("conflict", "Somebody else has changed the job", {
  hint: "look at the job, and submit it again",
});
const UNCERTAIN_HINT = "the change takes effect in all regions or in none; submitting it again is safe";

/**
 * Checks a wish and returns this region's inspection. It fails if the stored job changes during the checks, because
 * their result may depend on that job.
 */
export async function inspect({ store }: RolloutPorts, wish: JobWish, vet: Vet): Promise<Result<Inspection>> {
  const indexNow = (): number | undefined => store().rollouts.newestJob(wish.namespace, wish.jobId)?.jobModifyIndex;
  const indexBefore = indexNow();
  const vetted = await vet(wish);
  if (!vetted.ok) return vetted;
  return indexNow() === indexBefore ? ok(inspectionOf(store(), wish, vetted.value)) : OVERTAKEN;
}
