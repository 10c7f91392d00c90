import { Prng } from "#core/base";
import type { Host } from "./host.ts";
import type { NodeMachine } from "./node.ts";
import type { Region } from "./region.ts";
import { type Fault, oneOf, type Step } from "./scenario.ts";
import type { Server } from "./server.ts";

/** The targets, the duration and the random source for one fault. */
interface Blow {
  readonly region: Region;
  readonly server: Server;
  readonly others: readonly Server[];
  readonly node: NodeMachine;
  readonly durationMs: number;
  readonly random: Prng;
}

type Side = readonly { readonly host: Host }[];

/** The implementation of each kind of fault. A function returns false if its fault cannot be injected at the moment. */
const faults: Readonly<Record<Fault, (blow: Blow) => boolean>> = {
  kill: ({ server, durationMs }) => server.crash(durationMs, true),
  "power-loss": ({ server, durationMs }) => server.crash(durationMs, false),
  blackout: ({ region, random }) =>
    region.servers.filter((server) => server.crash(random.below(2000), false)).length > 0,
  pause: ({ server, durationMs }) => server.host.agent?.pause(durationMs) ?? false,
  transfer({ region }) {
    const leader = region.leader?.process;
    leader?.agent.deliver(() => void leader.membership.transferLeadership());
    return leader !== undefined;
  },
  "clock-jump"({ server, node, random }) {
    oneOf([server, server, node], random).host.wallOffsetMs = oneOf([-90_000, -3000, 3000, 90_000], random);
    return true;
  },
  isolate: (blow) => cut(blow, [blow.server], blow.others),
  "one-way": (blow) =>
    blow.random.below(2) === 0 ? block(blow, [blow.server], blow.others) : block(blow, blow.others, [blow.server]),
  split(blow) {
    const { machines } = blow.region;
    const side = machines.filter((each) => each === blow.server || blow.random.below(3) === 0);
    return cut(
      blow,
      side,
      machines.filter((each) => !side.includes(each)),
    );
  },
  bridge: (blow) => cut(blow, [blow.server], blow.others.slice(1)),
  ring(blow) {
    const { servers } = blow.region;
    return (
      servers.length === 5 && servers.every((server, at) => cut(blow, [server], [servers[(at + 2) % 5] as Server]))
    );
  },
  clog({ region: { network, world, machines }, server, durationMs, random }) {
    for (const { host } of machines)
      network.route(server.host, host).cloggedUntilMs = world.nowMs + random.below(durationMs);
    return true;
  },
  reset({ region, server: { host } }) {
    if (host.agent) region.network.reset(host.agent);
    return host.agent !== undefined;
  },
  "slow-disk"({ region, server, durationMs }) {
    server.storage.slowUntilMs = region.world.nowMs + durationMs;
    return true;
  },
  "disk-error"({ server, random }) {
    server.realLog?.failSoon(random);
    return server.realLog !== undefined;
  },
  "disk-full"({ region, server, durationMs }) {
    server.storage.isFull = true;
    server.realLog?.setFull(true);
    region.world.after(durationMs, () => healDisk(server));
    return true;
  },
  "damaged-log": ({ region: { fragile }, durationMs, random }) =>
    fragile.realLog !== undefined && fragile.crash(durationMs, false) && fragile.realLog.damage(random),
  "damaged-snapshot": ({ region: { fragile }, durationMs }) =>
    fragile.crash(durationMs, false) && fragile.storage.damageSnapshot(),
  wipe({ region: { fragile, isFounded }, durationMs }) {
    if (!isFounded || !fragile.crash(durationMs, false)) return false;
    fragile.storage = fragile.emptyStorage();
    return true;
  },
  "node-restart": ({ node, durationMs }) => node.crash(durationMs, true),
  "node-reboot": ({ node, durationMs }) => node.crash(durationMs, false),
  "node-cut": (blow) => cut({ ...blow, durationMs: 2 * blow.durationMs }, [blow.node], blow.region.servers),
  "node-pause": ({ node, durationMs }) => node.host.agent?.pause(durationMs) ?? false,
  "task-exit"({ node }) {
    const tasks = node.running();
    for (const task of tasks.values()) task.end(1);
    return tasks.size > 0;
  },
};

export function injectFault(region: Region, { kind, seed }: Step<Fault>): void {
  const { world, scenario, servers, leader } = region;
  if (scenario.isFailover && !leader) return;
  const random = new Prng(seed);
  const [anyServer, node] = [oneOf(servers, random), oneOf(region.nodes, random)];
  const server = scenario.aimsAtLeader ? (leader ?? anyServer) : anyServer;
  const durationMs = 100 + random.below(oneOf([1000, 4000, 8000], random));
  if (!faults[kind]({ region, server, others: servers.filter((each) => each !== server), node, durationMs, random }))
    return;
  const target = /^(node|task)/.test(kind) ? node : /^(damaged|wipe)/.test(kind) ? region.fragile : server;
  world.note("fault", `${kind} (${target.host.name}, ${durationMs} ms)`);
  world.count("faults");
  world.count(`fault ${kind}`);
}

export function endFaults({ network, servers }: Region): void {
  network.heal();
  for (const server of servers) healDisk(server);
}

function healDisk({ storage, realLog }: Server): void {
  storage.isFull = false;
  storage.slowUntilMs = 0;
  realLog?.healDisk();
}

function block({ region: { network, world }, durationMs }: Blow, senders: Side, receivers: Side): boolean {
  for (const from of senders)
    for (const to of receivers) network.route(from.host, to.host).blockedUntilMs = world.nowMs + durationMs;
  return receivers.length > 0;
}

function cut(blow: Blow, left: Side, right: Side): boolean {
  return block(blow, left, right) && block(blow, right, left);
}
