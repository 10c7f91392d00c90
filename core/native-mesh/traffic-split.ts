import { type Tester, testersOfBlock } from "#core/canary";
import { type Deployment, type DeploymentState, isDeploymentActive } from "#core/model";
import { groupOf, type Store } from "#core/store";

/** Tells the callers of a service how a progressive deployment divides its traffic, in either mesh. */
export interface TrafficSplit {
  readonly service: string;
  readonly canaryPercent: number;
  readonly canary: TrialSubset;
  readonly baseline: TrialSubset;
  readonly testers: readonly Tester[];
  readonly mirrorPercent: number;
  /** The namespaces whose proxies report their requests. `*` stands for all. */
  readonly callerNamespaces: readonly string[];
}

interface TrialSubset {
  readonly name: string;
  /** The healthy allocations. */
  readonly allocIds: readonly string[];
}

/** Returns the splits of a deployment. They are derived from its state, so nothing remains of them when it ends. */
export function trafficSplitsOf(store: Store, deploymentId: string): TrafficSplit[] {
  const deployment = store.deployments.get(deploymentId);
  if (!deployment || !isDeploymentActive(deployment)) return [];
  return Object.entries(deployment.taskGroups ?? {}).flatMap(
    ([group, state]) => splitOf(store, deployment, group, state) ?? [],
  );
}

function splitOf(
  store: Store,
  { id, namespace, jobId, jobVersion }: Deployment,
  group: string,
  { progressive }: DeploymentState,
): TrafficSplit | undefined {
  const job = store.jobVersion(namespace, jobId, jobVersion);
  const block = job && groupOf(job, group)?.update?.progressive;
  if (!block || !progressive || (progressive.phase === "ended" && progressive.failure === "")) return undefined;
  const { service, canaryPercent, baselineVersion, failure } = progressive;
  const { allocations } = store;
  const number = allocations.deployments.find(id);
  const healthy = allocations
    .ofJob(namespace, jobId)
    .filter((slot) => allocations.columns.deployment.get(slot) === number && allocations.groupAt(slot) === group)
    .filter((slot) => allocations.isLiveAt(slot) && allocations.healthAt(slot) === "healthy");
  const subset = (role: string, version: number): TrialSubset => ({
    name: `drover-${role}-v${version}`,
    allocIds: healthy
      .filter((slot) => allocations.jobAt(slot).version === version)
      .map((slot) => allocations.idAt(slot)),
  });
  return {
    service,
    canaryPercent,
    canary: subset("canary", jobVersion),
    baseline: subset("baseline", baselineVersion),
    testers: failure === "" ? testersOfBlock(block) : [],
    mirrorPercent: failure === "" && canaryPercent < 100 ? (block.mirror?.percent ?? 0) : 0,
    callerNamespaces: [namespace, ...(block.callerNamespaces ?? [])],
  };
}
