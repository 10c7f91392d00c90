import { ok, type Result } from "#core/base";
import type { Overviews } from "#federation/overview";
import type { SharedRules } from "#federation/replication";
import type { Backups } from "#server/backup";
import type { Watches } from "#core/store";
import type { Consensus } from "#server/consensus";
import type { LeaderRoute } from "#server/forwarding";
import type { Identities, Keyring, KeyWrapper, SharedWrapper } from "#server/keyring";
import type { Membership } from "#server/membership";
import type { Mesh } from "#server/mesh";
import type { Nodes } from "#server/nodes";
import type { Peers } from "#server/peers";
import type { SignIn } from "#server/sign-in";
import { regionGauges } from "#server/telemetry";
import type { Tokens } from "#server/tokens";
import type { Variables } from "#server/variables";
import { openBackups } from "./backup-part.ts";
import { type ClusterPart, openCluster } from "./cluster-part.ts";
import type { DataDirectory, ServerIdentity } from "./data-directory.ts";
import { type FederationPart, openFederation } from "./federation-part.ts";
import { openIdentities, openKeyring, shareWrappingKeys } from "./keyring-part.ts";
import { type Machine, slices } from "./machine.ts";
import type { LeaderPart } from "./leader-part.ts";
import { openNativeMesh } from "./native-mesh-part.ts";
import type { AgentOptions } from "./options.ts";
import { openRollouts, type RolloutsPart } from "./rollouts-part.ts";
import { openOverviews } from "./overview-part.ts";
import { openScheduling } from "./scheduling-part.ts";
import { openSharedRules } from "./sharing-part.ts";
import { openSignIn } from "./sign-in-part.ts";
import { openTokens } from "./tokens-part.ts";
import { createUserServices, type UserServices } from "./user-services.ts";
import { openVariables } from "./variables-part.ts";

export type { Machine };

/** The parts of this agent's server. */
export interface ServerPart extends UserServices, FederationPart, RolloutsPart {
  readonly backups: Backups;
  readonly consensus: Consensus;
  readonly disk: ClusterPart["disk"];
  readonly keyring: Keyring;
  readonly identities: Identities;
  readonly leader: LeaderPart;
  readonly route: LeaderRoute;
  readonly membership: Membership;
  readonly mesh: Mesh;
  readonly nodes: Nodes;
  readonly overviews: Overviews;
  readonly peers: Peers;
  readonly sharedRules: SharedRules;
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
  const backups = openBackups(options, directory, { ...cluster.value, keyring }, machine);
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
  const ports = { ...machine, afterInput: slices.add, endOfTurn: setImmediate };
  const { leader, route, nodes, watches, evaluationsOfNode } = openScheduling(
    options.settings,
    consensus,
    cluster,
    ports,
  );
  const federation = openFederation(options.region, { ...cluster, consensus, route }, machine);
  const sharedRules = openSharedRules(options.settings, { consensus, ...federation, cipher: keyring }, machine);
  const userServices = createUserServices(options, machine, { consensus, disk, nodeEvaluations: evaluationsOfNode });
  const multiregion = openRollouts(options.settings, { ...federation, ...userServices, consensus, disk }, machine);
  const identities = openIdentities(options, { consensus, keyring, nodes }, machine);
  const overviews = openOverviews(options.settings, federation.regions, consensus, machine);
  const variables = openVariables(consensus, keyring, disk, machine);
  const { mesh, exchange } = openNativeMesh(options, { ...federation, consensus, keyring, watches, disk }, machine);
  const { metrics, settings } = machine.telemetry;
  const { autopilot } = cluster.membership;
  metrics.addCollector(() =>
    consensus.leadership.isEstablished ? regionGauges(consensus.store, autopilot, settings) : [],
  );
  const close = async (): Promise<void> => {
    leader.lead(false);
    sharedRules.lead(false);
    multiregion.rollouts.lead(false);
    keyring.lead(false);
    sharedWrapper.close();
    tokens.collector.lead(false);
    variables.locks.lead(false);
    overviews.close();
    exchange.lead(false);
    cluster.membership.close();
    await consensus.stop();
    await userServices.close();
    await log.close();
  };
  return {
    ...userServices,
    ...federation,
    ...multiregion,
    consensus,
    disk,
    keyring,
    identities,
    leader,
    route,
    nodes,
    overviews,
    sharedRules,
    mesh,
    signIn: openSignIn(options, { consensus, keyring, tokens }, machine),
    tokens,
    variables,
    watches,
    ...cluster,
    close,
  };
}
