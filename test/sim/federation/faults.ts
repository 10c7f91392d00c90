import { Prng } from "#core/base";
import { injectFault } from "../region/faults.ts";
import { type Fault, oneOf, type Step } from "../region/scenario.ts";
import type { Federation, Site } from "./federation.ts";
import type { FederationFault, WideFault } from "./scenario.ts";
import type { Users } from "./users.ts";

/** The context in which a fault is injected. `site` is the region that the fault hits. */
interface Blow {
  readonly federation: Federation;
  readonly users: Users;
  readonly site: Site;
  readonly others: readonly Site[];
  readonly durationMs: number;
  readonly random: Prng;
}

/** The functions that inject each kind of fault. Each returns false if its fault cannot be injected at the moment. */
const wideFaults: Readonly<Record<WideFault, (blow: Blow) => boolean>> = {
  "cut-region"(blow) {
    void blow.users.workAlone(blow.site, blow.durationMs);
    return cut(blow, [blow.site], blow.others);
  },
  "cut-link": (blow) => cut(blow, [blow.site], [oneOf(blow.others, blow.random)]),
  "one-way-link"(blow) {
    const far = blow.random.below(2) === 0 ? blow.others : [oneOf(blow.others, blow.random)];
    return blow.random.below(2) === 0 ? block(blow, [blow.site], far) : block(blow, far, [blow.site]);
  },
  "split-regions"(blow) {
    const near = blow.others.filter(() => blow.random.below(2) === 0);
    const far = blow.others.filter((each) => !near.includes(each));
    return cut(blow, [blow.site, ...near], far);
  },
  "slow-links"({ federation: { network, world }, site, others, durationMs }) {
    for (const { number } of others) network.link(site.number, number).slowUntilMs = world.nowMs + durationMs;
    return true;
  },
  "region-down"({ site, durationMs }) {
    site.isDisturbed = true;
    return site.region.servers.filter((server) => server.crash(durationMs, false)).length > 0;
  },
  "region-lost"({ federation, site }) {
    if (federation.sites.some(({ isLost }) => isLost)) return false;
    destroy(site);
    site.isLost = true;
    return true;
  },
  "region-wiped"({ federation, site, durationMs }) {
    destroy(site);
    site.replace();
    const { region } = site;
    for (const { host } of region.machines) host.hasPower = false;
    federation.world.after(durationMs, () => region.start());
    return true;
  },
};

export function injectAmongRegions(federation: Federation, users: Users, step: Step<FederationFault>): void {
  const { world, scenario, sites } = federation;
  const { kind, seed } = step;
  const random = new Prng(seed ^ 0x5eed);
  const needsFollowers = kind === "isolate" || kind === "transfer";
  const large = needsFollowers ? federation.living.find(({ region }) => region.servers.length > 1) : undefined;
  const site = large ?? oneOf(federation.living, random);
  if (!(kind in wideFaults)) {
    site.isDisturbed = true;
    return injectFault(site.region, step as Step<Fault>);
  }
  const durationMs = 200 + random.below(oneOf([3000, scenario.absenceMs, scenario.absenceMs], random));
  const others = sites.filter((each) => each !== site);
  if (!wideFaults[kind as WideFault]({ federation, users, site, others, durationMs, random })) return;
  world.note("fault", `${kind} (${site.name}, ${durationMs} ms)`);
  world.count("faults");
  world.count(`fault ${kind}`);
}

function destroy(site: Site): void {
  site.isDisturbed = true;
  for (const machine of site.region.machines) {
    machine.isKeptDown = true;
    machine.crash(0, false);
    machine.host.hasPower = false;
  }
}

function block({ federation, durationMs }: Blow, senders: readonly Site[], receivers: readonly Site[]): boolean {
  const { network, world } = federation;
  for (const from of senders)
    for (const link of receivers.map((to) => network.link(from.number, to.number)))
      link.blockedUntilMs = Math.max(link.blockedUntilMs, world.nowMs + durationMs);
  return receivers.length > 0;
}

function cut(blow: Blow, left: readonly Site[], right: readonly Site[]): boolean {
  return block(blow, left, right) && block(blow, right, left);
}
