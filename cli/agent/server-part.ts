import { ok, type Result } from "#core/base";
import type { Evaluation } from "#core/model";
import { type Store, Watches } from "#core/store";
import type { Backups } from "#server/backup";
import type { Consensus } from "#server/consensus";
import type { LeaderRoute } from "#server/forwarding";
import type { Identities, Keyring, KeyWrapper, SharedWrapper } from "#server/keyring";
import { type NodeChange, nodeEvaluations } from "#server/leader";
import type { Membership } from "#server/membership";
import { Nodes } from "#server/nodes";
import type { Peers } from "#server/peers";
import type { SignIn } from "#server/sign-in";
import type { Tokens } from "#server/tokens";
import type { Variables } from "#server/variables";
import { openBackups } from "./backup-part.ts";
import { type ClusterPart, openCluster } from "./cluster-part.ts";
import type { DataDirectory, ServerIdentity } from "./data-directory.ts";
import { openIdentities, openKeyring, shareWrappingKeys } from "./keyring-part.ts";
import { type Machine, slices } from "./machine.ts";
import { LeaderPart } from "./leader-part.ts";
import type { AgentOptions } from "./options.ts";
import { openRoute } from "./route-part.ts";
import { openSignIn } from "./sign-in-part.ts";
import { openTokens } from "./tokens-part.ts";
import { createUserServices, type UserServices } from "./user-services.ts";
import { openVariables } from "./variables-part.ts";

export type { Machine };

/** The parts of this agent's server. */
export interface ServerPart extends UserServices {
  readonly backups: Backups;
  readonly consensus: Consensus;
  readonly keyring: Keyring;
  readonly identities: Identities;
  readonly leader: LeaderPart;
  readonly route: LeaderRoute;
  readonly membership: Membership;
  readonly nodes: Nodes;
  readonly peers: Peers;
  readonly signIn: SignIn;
  readonly tokens: Tokens;
  readonly variables: Variables;
  readonly watches: Watches;
  readonly identity: ServerIdentity;
}

export async function openServer(
  options: AgentOptions,
  directory: DataDirectory,
  identity: ServerIdentity,
  wrapper: KeyWrapper,
  machine: Machine,
): Promise<Result<ServerPart>> {
  const cluster = await openCluster(options, directory, identity, machine);
  if (!cluster.ok) return cluster;
  const { consensus, disk } = cluster.value;
  const sharedWrapper = shareWrappingKeys(wrapper, directory.keystore, cluster.value, machine);
  const keyring = openKeyring(options, sharedWrapper, consensus, machine);
  const tokens = openTokens(options, directory.root, { consensus, keyring, disk }, machine);
  const backups = openBackups(options, directory, { consensus, keyring, disk }, machine);
  return ok(assemble(options, machine, { ...cluster.value, sharedWrapper, keyring, tokens, backups }));
}

interface Storage extends ClusterPart {
  readonly backups: Backups;
  readonly sharedWrapper: SharedWrapper;
  readonly keyring: Keyring;
  readonly tokens: Tokens;
}

function assemble(
  options: AgentOptions,
  machine: Machine,
  { consensus, log, disk, sharedWrapper, keyring, tokens, ...cluster }: Storage,
): ServerPart {
  const { clock, timers, random } = machine;
  const store = (): Store => consensus.store;
  const propose: Consensus["propose"] = (command, requestId) => consensus.propose(command, requestId);
  const watches = new Watches();
  const leader = new LeaderPart(options.settings, consensus, { ...machine, afterInput: slices.add });
  const route = openRoute(consensus, cluster, machine);
  const evaluationsOfNode = (nodeId: string, change?: NodeChange): Evaluation[] =>
    nodeEvaluations(consensus.store, nodeId, { clock, random }, change);
  const nodes = new Nodes({
    store,
    propose,
    clock,
    random,
    heard: (nodeId) => leader.heard(nodeId),
    nodeEvaluations: evaluationsOfNode,
    after: (delayMs, run) => void timers.after(delayMs, run),
    afterInput: slices.add,
    current: () => (route.isAlone ? consensus.current().then(ok) : route.confirm()),
  });
  const userServices = createUserServices(options, machine, { consensus, disk, nodeEvaluations: evaluationsOfNode });
  const identities = openIdentities(options, { consensus, keyring, nodes }, machine);
  const variables = openVariables(consensus, keyring, disk, machine);
  consensus.onApplied((changes) => {
    leader.changed(changes);
    watches.notify(changes, consensus.store);
    nodes.changed(changes);
  });
  consensus.onRestored(() => watches.notifyAll());
  consensus.onLeadership((leadership) => leader.lead(leadership.isEstablished));
  const close = async (): Promise<void> => {
    leader.lead(false);
    keyring.lead(false);
    sharedWrapper.close();
    tokens.collector.lead(false);
    variables.locks.lead(false);
    cluster.membership.close();
    await consensus.stop();
    await userServices.close();
    await log.close();
  };
  return {
    ...userServices,
    consensus,
    keyring,
    identities,
    leader,
    route,
    nodes,
    signIn: openSignIn(options, { consensus, keyring, tokens }, machine),
    tokens,
    variables,
    watches,
    ...cluster,
    close,
  };
}
