import type { Evaluation } from "#core/model";
import type { Store } from "#core/store";
import type { Consensus } from "#server/consensus";
import {
  AdmissionPolicies,
  Deployments,
  JobChecker,
  JobComparer,
  JobParser,
  Jobs,
  Maintenance,
  Namespaces,
  PolicyEvaluator,
  Quotas,
  Services,
} from "#server/jobs";
import { NodeChanges, NodePools } from "#server/nodes";
import { Destinations } from "#server/progressive";
import { autoscalerSettings } from "./autoscaler-settings.ts";
import type { DiskRoom } from "./disk-room.ts";
import { writeGatewayEntries } from "./gateway-entries.ts";
import { jobBytesMax, jobLimits, trackedJobVersions } from "./job-limits.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

/** The services that check what users ask for, and write it to the log. */
export interface UserServices {
  readonly jobs: Jobs;
  readonly admissionPolicies: AdmissionPolicies;
  readonly deployments: Deployments;
  readonly namespaces: Namespaces;
  readonly quotas: Quotas;
  readonly maintenance: Maintenance;
  readonly services: Services;
  readonly nodeChanges: NodeChanges;
  readonly nodePools: NodePools;
  close(): Promise<void>;
}

interface Parts {
  readonly consensus: Consensus;
  readonly disk: Pick<DiskRoom, "refusal">;
  readonly nodeEvaluations: (nodeId: string) => Evaluation[];
}

export function createUserServices(
  { settings, maxSourceBytes, region }: Pick<AgentOptions, "settings" | "maxSourceBytes" | "region">,
  { clock, timers, random, consul }: Pick<Machine, "clock" | "timers" | "random"> & Partial<Pick<Machine, "consul">>,
  { consensus, disk, nodeEvaluations }: Parts,
): UserServices {
  const store = (): Store => consensus.store;
  const propose: Consensus["propose"] = (command, requestId) => consensus.propose(command, requestId);
  // Stopping a job is allowed even on a full disk, because it may free space.
  const proposeUnlessFull: Consensus["propose"] = async (command, requestId) =>
    (command.name === "jobDeregister" ? undefined : disk.refusal) ?? consensus.propose(command, requestId);
  const trackedVersions = trackedJobVersions(settings.server);
  const workers = {
    parser: new JobParser({ timers }),
    checker: new JobChecker(timers),
    comparer: new JobComparer(timers),
    evaluator: new PolicyEvaluator(timers),
  };
  const common = { store, propose: proposeUnlessFull, clock, random, trackedVersions };
  const policies = new AdmissionPolicies(common, workers.evaluator);
  return {
    admissionPolicies: policies,
    jobs: new Jobs({
      ...common,
      ...workers,
      policies,
      clusters: {
        consulClusters: Object.keys(settings.consul ?? {}),
        vaultClusters: Object.keys(settings.vault ?? {}),
      },
      nextTurn: () => new Promise((resolve) => setImmediate(resolve)),
      maxSourceBytes,
      jobBytesMax,
      limits: { ...jobLimits(settings), autoscaler: autoscalerSettings(settings) },
      refuseDestinations: (job) => new Destinations(settings.mesh?.endpoint).refuseJob(job),
      ...(consul && { writeGateways: (job) => writeGatewayEntries(job, consul, proposeUnlessFull) }),
    }),
    deployments: new Deployments(common),
    // Changes to nodes are allowed on a full disk too, because they may move work away from this machine.
    nodeChanges: new NodeChanges({ store, propose, nodeEvaluations }),
    nodePools: new NodePools({ propose: proposeUnlessFull, region }),
    namespaces: new Namespaces({ store, propose: proposeUnlessFull }, region),
    quotas: new Quotas(proposeUnlessFull, region),
    maintenance: new Maintenance({ ...common, propose }),
    services: new Services({ propose }),
    close: async () => {
      await Promise.all(Object.values(workers).map((worker) => worker.close()));
    },
  };
}
