import { err, Prng, type Result } from "#core/base";
import { AclPolicy, type Deployment, Namespace } from "#core/model";
import { empty } from "#core/schema";
import type { Deployments } from "#server/jobs";
import { Violation } from "../raft/ledger.ts";
import { batchJob } from "../region/jobs.ts";
import type { Handler } from "../region/requests.ts";
import { oneOf, type Step } from "../region/scenario.ts";
import { submitter } from "../region/users.ts";
import type { Federation, Site } from "./federation.ts";
import { drawJob, drawRegions } from "./jobs.ts";
import { deregistration, partsOf, registration } from "./requests.ts";
import type { FederationChore, JobKind } from "./scenario.ts";

/** The time limit for a region that is cut off to start a local job. */
const ALONE_MS = 4000;
const HOPS_MAX = 2;
const LOOK_MS = 300;
const LOOKS_MAX = 30;

/** The details of one chore. */
interface Errand {
  readonly users: Users;
  readonly site: Site;
  readonly other: Site;
  readonly jobId: JobKind;
  readonly random: Prng;
  /** Draws a new version of the job for some of the regions. */
  readonly version: () => object;
}

const chores: Readonly<Record<FederationChore, (errand: Errand) => Promise<unknown>>> = {
  run: ({ users, site, version }) => users.run(site, version()),
  async "run-twice"({ users, site, other, version, random }) {
    const job = version();
    void users.run(site, job);
    await users.wait(random.below(2000));
    return users.run(other, job);
  },
  "run-rivals": ({ users, site, other, version }) =>
    Promise.all([users.run(site, version()), users.run(other, version())]),
  "run-plain": ({ users, site, jobId, random }) => users.run(site, drawJob(jobId, [], random, true)),
  "stop-global": (errand) => stop(errand, true),
  "stop-local": (errand) => stop(errand, false),
  scale({ users, site, other, jobId, random }) {
    const event = { message: "", error: false, meta: null, jobModifyIndex: 0, submitter };
    const scaling = { namespace: "default", jobId, group: "main", count: random.below(4), ...event };
    const scale: Handler = ({ services }) => services.jobs.scale(scaling);
    return Promise.all([...new Set([site, other])].map((each) => users.send(each, `scale ${jobId}`, scale)));
  },
  async pause(errand) {
    const paused = await steer(errand, "pause", ["pending", "running"], (deployments, id) =>
      deployments.pause(id, true),
    );
    if (!paused) return undefined;
    await errand.users.wait(errand.random.below(6000));
    return steer(errand, "resume", ["paused"], (deployments, id) => deployments.pause(id, false));
  },
  unblock: (errand) => steer(errand, "unblock", ["blocked"], (deployments, id) => deployments.unblock(id)),
  promote: (errand) => steer(errand, "promote", ["running"], (deployments, id) => deployments.promote(id, true, [])),
  fail: (errand) => steer(errand, "fail", ["pending", "running", "blocked"], (deployments, id) => deployments.fail(id)),
  async "write-rule"({ users, site, random }) {
    for (let left = 1 + random.below(3); left > 0; left--) await users.writeRule(site, random);
  },
  async "move-authority"({ users, site, other, random }) {
    void users.setAuthority(site, other.name, false);
    await users.wait(random.below(1000));
    return users.writeRule(site, random);
  },
  "force-authority": ({ users, site }) => users.setAuthority(site, site.name, true),
};

function stop({ users, site, jobId, random }: Errand, global: boolean): Promise<unknown> {
  const purge = random.below(3) === 0;
  const what = `${purge ? "purge" : "stop"} ${jobId} ${global ? "everywhere" : "here"}`;
  return users.send(site, what, deregistration(jobId, { global, purge }));
}

/** Waits a while until a deployment of any region has one of the statuses, and acts on it. */
async function steer(
  { users, jobId, random }: Errand,
  what: string,
  statuses: readonly Deployment["status"][],
  act: (deployments: Deployments, id: string) => Promise<Result<unknown>>,
): Promise<unknown> {
  for (let looks = 0; looks < LOOKS_MAX && users.federation.world.isHostile; looks++) {
    const found = users.federation.living.flatMap((site) => {
      const deployment = site.store.rollouts.deploymentOf("default", jobId);
      return deployment && statuses.includes(deployment.status) ? [{ site, id: deployment.id }] : [];
    });
    if (found.length > 0) {
      const { site, id } = oneOf(found, random);
      return users.send(site, `${what} ${jobId}`, ({ services }) => act(services.deployments, id));
    }
    await users.wait(LOOK_MS);
  }
  return undefined;
}

/** The simulated users of a federation. */
export class Users {
  readonly federation: Federation;
  /** The submitted job of each acknowledged rollout, by the id of the rollout. */
  readonly submitted = new Map<string, object>();
  #waiting = 0;
  readonly #random: Prng;

  constructor(federation: Federation) {
    this.federation = federation;
    this.#random = federation.world.randomOf("users");
  }

  get isIdle(): boolean {
    return this.federation.living.every(({ region }) => region.requests.unanswered === 0);
  }

  /** Whether a user is between two steps of a chore. */
  get isWaiting(): boolean {
    return this.#waiting > 0;
  }

  async wait(delayMs: number): Promise<void> {
    this.#waiting++;
    await this.federation.world.sleep(delayMs);
    this.#waiting--;
  }

  perform({ kind, seed }: Step<FederationChore>): void {
    const { living, sites, scenario } = this.federation;
    const random = new Prng(seed);
    const [site, other, jobId] = [oneOf(living, random), oneOf(living, random), oneOf(scenario.jobs, random)];
    const names = sites.map(({ name }) => name);
    const version = (): object => drawJob(jobId, drawRegions(names, random), random, true);
    void chores[kind]({ users: this, site, other, jobId, random, version });
  }

  /** Submits a job, and returns the id of its rollout. */
  async run(site: Site, job: object): Promise<unknown> {
    const { ID, Multiregion } = job as { ID: string; Multiregion?: { Strategy: object; Regions: { Name: string }[] } };
    const where = Multiregion
      ? `${Multiregion.Regions.map(({ Name }) => Name).join(",")} ${JSON.stringify(Multiregion.Strategy)}`
      : "one region";
    const rolloutId = await this.send(site, `run ${ID} in ${where}`, registration(job));
    if (typeof rolloutId === "string" && rolloutId !== "") this.submitted.set(rolloutId, job);
    return rolloutId;
  }

  /** Checks that a region which is cut off for `cutMs` starts a job of its own, unless its own machines fail. */
  async workAlone(site: Site, cutMs: number): Promise<void> {
    const { world } = this.federation;
    const { store, name } = site;
    if (cutMs < ALONE_MS || site.isDisturbed || ![...store.nodes.values()].some(({ status }) => status === "ready"))
      return;
    const jobId = `alone-${world.nowMs}`;
    void this.run(site, batchJob(jobId, 1, 10));
    await world.sleep(ALONE_MS);
    if (site.isDisturbed || !world.isHostile) return;
    if (store.allocations.ofJob("default", jobId).every((slot) => store.allocations.clientAt(slot) === "pending"))
      throw new Violation("works alone", `${name} is cut off, and has not started ${jobId} in ${ALONE_MS} ms`);
    world.count("jobs started alone");
  }

  /** Changes or deletes a namespace or a policy. As in the HTTP API, each region passes the write on to its authority. */
  async writeRule(first: Site, random: Prng): Promise<void> {
    const [name, description] = [`rule-${random.below(3)}`, random.next().toString(36)];
    const write = oneOf<Handler>(
      [
        ({ services }) => services.namespaces.put(empty(Namespace, { name, description })),
        ({ services }) => services.namespaces.put(empty(Namespace, { name, description })),
        ({ services }) => services.namespaces.delete(name),
        ({ consensus }) =>
          consensus.propose({ name: "aclPolicyPut", payload: empty(AclPolicy, { name, description }) }),
      ],
      random,
    );
    const { network, world } = this.federation;
    for (let [site, hops] = [first, 0]; hops <= HOPS_MAX; hops++) {
      let authority = site.name;
      await this.send(site, `change ${name}`, (leader) => {
        authority = partsOf(leader).sharedRules.authority.authoritativeRegion;
        return authority === leader.federation.regions.own
          ? write(leader)
          : Promise.resolve(err("unavailable", `passed on to ${authority}`));
      });
      const next = this.federation.site(authority);
      if (next === site || network.link(site.number, next.number).blockedUntilMs > world.nowMs) return;
      await this.wait(network.link(site.number, next.number).delayMs);
      site = next;
    }
  }

  setAuthority(site: Site, to: string, isForced: boolean): Promise<unknown> {
    this.federation.rules.isForceAllowed ||= isForced;
    const what = `${isForced ? "force" : "move"} the authority to ${to}`;
    return this.send(site, what, (leader) => partsOf(leader).sharedRules.setAuthority(to, isForced));
  }

  /**
   * Sends a request to a running server of a region. It resolves with the answer, or with undefined if the request
   * fails, and never if the server exits first.
   */
  async send({ region }: Site, what: string, handler: Handler): Promise<unknown> {
    const { world, servers, requests } = region;
    const running = servers.flatMap((server) => server.process ?? []);
    if (running.length === 0) return undefined;
    const server = oneOf(running, this.#random);
    world.note("user", `asks ${server.agent.host.name} to ${what}`);
    const answer = await requests.send(server, handler);
    world.note("user", `${what} through ${server.agent.host.name}: ${answer.ok ? "done" : answer.failure.message}`);
    if (answer.ok) world.count(`requests to ${what.split(" ")[0]}`);
    return answer.ok ? answer.value : undefined;
  }
}
