/** Helpers that tests of several modules share: real processes, and the location of recorded answers. */
export { AgentProcess, type AgentPorts, freePorts, until } from "./agent-process.ts";
export { conformanceFolder, isConformancePresent } from "./conformance.ts";
export { type AllocRow, eventLines, scriptJob } from "./script-job.ts";
export { checkout } from "./checkout.ts";
export { BUSYBOX_IMAGE, ContainerDaemon } from "./container-daemon.ts";
export { ContainerNode } from "./container-node.ts";
export { type CommandResult, drover } from "./drover.ts";
export {
  firstJobs,
  jobName,
  jobNames,
  jobsOf,
  LoneServer,
  registerIdleJobs,
  registerLargeJob,
} from "./lone-server.ts";
export { SmallDisk } from "./small-disk.ts";
export { TemplateRegion } from "./template-region.ts";
export { VaultProcess } from "./vault-process.ts";
export { WatchedJob } from "./watched-job.ts";
export { runLastingTask, SplitRegion, startWholeAgent } from "./split-region.ts";
export { killStrays } from "./stray.ts";
export { contiguousLines, NUMBERED_LINES } from "./numbered-lines.ts";
export { component, rootComponents } from "./components.ts";
export { CONSUL_TOKEN, type ConsulOptions, ConsulProcess } from "./consul-process.ts";
export { type DistantRegion, DistantRegions } from "./distant-regions.ts";
export { FederatedRegion, Federation, type FederationOptions } from "./federation.ts";
export { freeTcpPorts } from "./free-ports.ts";
export { buildGoProgram, hasGo } from "./go-program.ts";
export { GovernedServer } from "./governed-server.ts";
export { IdentityProvider } from "./identity-provider.ts";
export { type Minio, minioKeys, startMinio } from "./minio.ts";
export { type Cut, Network } from "./network.ts";
export { nextAgent, writeNewEntryType } from "./next-agent.ts";
export { RegionClient } from "./region-client.ts";
export { runProgram } from "./programs.ts";
export { type Instance, ThreeNodes } from "./three-nodes.ts";
export { askWeb, WebJob } from "./web-job.ts";
export { PostgresProcess, postgresProgram } from "./postgres-process.ts";
export { type AgentPlace, RegionServer, ServerRegion } from "./server-region.ts";
export { hashOfServer, hashOfSnapshot, restoreSnapshot, saveSnapshot, writeUntilSnapshot } from "./snapshots.ts";
export { DatabaseJob } from "./database-job.ts";
export { recordingTask, SecretsJob } from "./secrets-job.ts";
export { SecretsWorld } from "./secrets-world.ts";
export { OtlpReceiver, type ReceivedSpan } from "./otlp-receiver.ts";
export { Load } from "./request-load.ts";
export { type MeshProvider, ProgressiveRegion } from "./progressive-region.ts";
