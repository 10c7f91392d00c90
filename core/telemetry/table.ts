/**
 * Declares every metric. The names that begin with `nomad.` are those of Nomad
 * (https://developer.hashicorp.com/nomad/docs/reference/metrics), so that existing dashboards keep working.
 * docs/reference/metrics.md is generated from this table.
 */

type MetricType = "gauge" | "counter" | "summary";
type Unit = "" | "ms" | "ns" | "s" | "bytes" | "MiB" | "MHz" | "Mbit/s" | "percent" | "ratio";

export interface Metric<T extends MetricType = MetricType, L extends string = string> {
  readonly type: T;
  /** The unit is empty for a plain count. */
  readonly unit: Unit;
  readonly labels: readonly L[];
  readonly help: string;
}

function declaring<T extends MetricType>(type: T) {
  return <L extends string = never>(unit: Unit, help: string, labels: readonly L[] = []): Metric<T, NoInfer<L>> => ({
    type,
    unit,
    labels,
    help,
  });
}

const [gauge, counter, summary] = [declaring("gauge"), declaring("counter"), declaring("summary")];

const PLACE = ["datacenter", "node_class", "node_pool"] as const;
const NODE = [...PLACE, "node_id", "node_status"] as const;
const CORE = [...NODE, "cpu"] as const;
const DISK = [...NODE, "disk"] as const;
const HOOK = [...PLACE, "node_id", "namespace", "hook_name"] as const;
const JOB = ["namespace", "job"] as const;
const GROUP = [...JOB, "task_group", "parent_id", "dispatch_id"] as const;
const TASK = [...GROUP, "alloc_id", "task"] as const;
const EVALUATION = [...JOB, "eval_type", "triggered_by"] as const;
const DEPENDENCY = ["system", "cluster"] as const;

const agent = {
  "drover.runtime.event_loop_delay": summary("ms", "How late a timer fires. Every request waits about this long."),
  "drover.runtime.event_loop_utilization": summary("ratio", "The share of time in which the main thread is busy."),
  "drover.runtime.cpu_time": counter("s", "The processor time that the agent has used, without its tasks."),
  "drover.runtime.heap_limit": gauge("bytes", "The size of the heap at which the agent runs out of memory."),
  "drover.telemetry.dropped": counter("", "Series, spans and timelines that were left out at a limit.", ["kind"]),
  "drover.telemetry.export_failures": counter("", "Failed attempts to send metrics or traces.", ["sink"]),
  "nomad.runtime.alloc_bytes": gauge("bytes", "The used part of the JavaScript heap."),
  "nomad.runtime.sys_bytes": gauge("bytes", "The resident memory of the agent."),
  "nomad.runtime.gc_pause_ns": summary("ns", "The pauses for the garbage collection of JavaScript."),
  "nomad.runtime.total_gc_pause_ns": gauge("ns", "The sum of these pauses since the start."),
  "nomad.runtime.total_gc_runs": gauge("", "The number of these pauses since the start."),
  "nomad.dependency.up": gauge("", "1 if a cluster of Consul or Vault answers, otherwise 0.", DEPENDENCY),
  "nomad.dependency.outage_seconds": gauge("s", "How long that cluster has been unavailable.", DEPENDENCY),
  "nomad.client.consul.services": gauge("", "The services in the local Consul agent.", ["cluster"]),
  "nomad.client.consul.checks": gauge("", "The checks of these services.", ["cluster"]),
};

const requests = {
  "drover.http.requests": counter("", "Answered requests, including forwarded ones.", ["endpoint", "status"]),
  "drover.http.duration": summary("ms", "The time to answer, except for blocking queries and streams.", ["endpoint"]),
  "nomad.nomad.agent.http.connections": gauge("", "Open connections to the HTTP API of a server."),
  "nomad.nomad.acl.accessorForSecretToken": summary("ms", "The time to find the caller for a token."),
  "nomad.nomad.job.register": summary("ms", "The time to check and register a job."),
  "nomad.nomad.job.deregister": summary("ms", "The time to stop a job."),
  "nomad.nomad.job.dispatch": summary("ms", "The time to dispatch a job."),
  "nomad.nomad.keyring.list": summary("ms", "The time to list the root keys."),
  "nomad.nomad.variables.apply.set": summary("ms", "The time to write a variable."),
  "nomad.nomad.client.list": summary("ms", "The time to list nodes."),
  "nomad.nomad.client.register": summary("ms", "The time to register a node."),
  "nomad.nomad.client.update_status": summary("ms", "The time to answer a heartbeat."),
  "nomad.nomad.client.update_alloc": summary("ms", "The time until a node's report about allocations is written."),
  "nomad.nomad.client.get_client_allocs": summary("ms", "The time to encode and send allocations to a node."),
  "nomad.nomad.client.introduction_violation_num": counter("", "New nodes without a valid introduction token."),
  "nomad.nomad.rpc.accept_conn": counter("", "Streams that nodes have opened to this server."),
  "nomad.nomad.rpc.request": counter("", "Requests of users and nodes that this server has answered itself."),
  "nomad.nomad.rpc.query": counter("", "Requests that read the state."),
  "nomad.nomad.rpc.acl.write": counter("", "Requests to change tokens, policies, roles and auth methods."),
  "nomad.nomad.rpc.alloc.write": counter("", "Requests to stop, restart or signal allocations."),
  "nomad.nomad.rpc.eval.write": counter("", "Requests to delete evaluations, and evaluations that workers finished."),
  "nomad.nomad.rpc.job.write": counter("", "Requests to change or plan jobs."),
  "nomad.nomad.rpc.keyring.list": counter("", "Requests to list the root keys."),
  "nomad.nomad.rpc.node.list": counter("", "Requests to list nodes."),
  "nomad.nomad.rpc.node.write": counter("", "Registrations, heartbeats, reports, and requests to change nodes."),
  "nomad.nomad.rpc.plan.write": counter("", "Plans that workers have submitted."),
  "nomad.nomad.rpc.status.read": counter("", "Requests for the leader or the peers."),
  "nomad.nomad.rpc.system.write": counter("", "Requests to collect garbage or to reconcile summaries."),
  "nomad.nomad.rpc.variables.write": counter("", "Requests to change variables."),
};

const consensus = {
  "drover.raft.is_leader": gauge("", "1 on the leader, 0 on other servers."),
  "drover.raft.has_leader": gauge("", "1 if this server knows a leader, otherwise 0."),
  "drover.raft.term": gauge("", "The current term."),
  "drover.raft.commit_index": gauge("", "The last entry that is known to be committed."),
  "drover.raft.last_contact": gauge("ms", "The time since this server has heard from a leader."),
  "nomad.raft.appliedIndex": gauge("", "The last entry that was applied to the state."),
  "nomad.raft.lastIndex": gauge("", "The last entry in the log."),
  "nomad.raft.peers": gauge("", "The servers in the Raft configuration."),
  "nomad.raft.apply": counter("", "Writes that were proposed to the log."),
  "nomad.raft.barrier": counter("", "Times that a quorum was asked to confirm the leader."),
  "nomad.raft.commitTime": summary("ms", "The time from proposing a write until it is applied."),
  "nomad.raft.fsm.apply": summary("ms", "The time to apply one entry."),
  "nomad.raft.leader.dispatchLog": summary("ms", "The time until new entries are on this server's disk."),
  "nomad.raft.leader.dispatchNumLogs": gauge("", "The entries in the latest write to the disk."),
  "nomad.raft.state.follower": counter("", "How often this server became a follower."),
  "nomad.raft.state.candidate": counter("", "How often this server began an election."),
  "nomad.raft.state.leader": counter("", "How often this server became the leader."),
  "nomad.raft.transition.heartbeat_timeout": counter("", "How often this server gave up waiting for a leader."),
  "nomad.raft.thread.main.saturation": summary("ratio", "The share of time in which Raft's thread is busy."),
  "nomad.raft.thread.fsm.saturation": summary("ratio", "The share of time that is spent on applying entries."),
  "nomad.state.snapshotIndex": gauge("", "The index of the state that queries read."),
  "nomad.nomad.leader.barrier": summary("ms", "The time until a quorum has confirmed the leader."),
  "nomad.nomad.leader.establish_leadership": summary("ms", "The time from winning an election until writes work."),
  "nomad.nomad.autopilot.healthy": gauge("", "1 if all servers are healthy, otherwise 0."),
  "nomad.nomad.autopilot.failure_tolerance": gauge("", "How many voters may fail before the quorum is lost."),
  "nomad.memberlist.gossip": summary("ms", "The time for one periodic step of gossip."),
  "nomad.serf.member.join": counter("", "Servers that gossip has seen join."),
  "drover.fsm.update_timelines": summary("ms", "The time to apply additions to timelines."),
  "nomad.nomad.fsm.register_job": summary("ms", "The time to apply the registration of a job."),
  "nomad.nomad.fsm.deregister_job": summary("ms", "The time to apply the stop of a job."),
  "nomad.nomad.fsm.register_node": summary("ms", "The time to apply the registration of a node."),
  "nomad.nomad.fsm.node_status_update": summary("ms", "The time to apply a new status of a node."),
  "nomad.nomad.fsm.alloc_client_update": summary("ms", "The time to apply the reports of nodes."),
  "nomad.nomad.fsm.apply_plan_results": summary("ms", "The time to apply a plan."),
  "nomad.nomad.fsm.update_eval": summary("ms", "The time to apply changes to evaluations."),
  "nomad.nomad.fsm.delete_eval": summary("ms", "The time to apply a deletion of evaluations or other garbage."),
  "nomad.nomad.fsm.apply_scheduler_config": summary("ms", "The time to apply the settings of the scheduler."),
  "nomad.nomad.fsm.apply_sv_operation": summary("ms", "The time to apply a change to a variable."),
  "nomad.nomad.fsm.apply_wrapped_root_key_upsert": summary("ms", "The time to apply a new root key."),
  "nomad.nomad.fsm.autopilot": summary("ms", "The time to apply the settings of autopilot."),
  "nomad.nomad.fsm.cluster_meta": summary("ms", "The time to apply the id of a new region."),
};

const scheduling = {
  "drover.autoscaler.evaluations": counter("", "Evaluations of scaling policies, by their outcome.", ["state"]),
  "drover.autoscaler.changes": counter("", "Counts that the autoscaler has changed.", [
    ...JOB,
    "task_group",
    "direction",
  ]),
  "nomad.nomad.broker.total_ready": gauge("", "Evaluations that a worker could take now."),
  "nomad.nomad.broker.total_unacked": gauge("", "Evaluations that workers are processing."),
  "nomad.nomad.broker.total_pending": gauge("", "Evaluations that wait for another one of the same job."),
  "nomad.nomad.broker.total_waiting": gauge("", "Evaluations whose time has not come yet."),
  "nomad.nomad.broker.service.ready": gauge("", "Ready evaluations of service jobs."),
  "nomad.nomad.broker.service.unacked": gauge("", "Evaluations of service jobs that are being processed."),
  "nomad.nomad.broker.batch.ready": gauge("", "Ready evaluations of batch jobs."),
  "nomad.nomad.broker.batch.unacked": gauge("", "Evaluations of batch jobs that are being processed."),
  "nomad.nomad.broker.system.ready": gauge("", "Ready evaluations of system jobs."),
  "nomad.nomad.broker.system.unacked": gauge("", "Evaluations of system jobs that are being processed."),
  "nomad.nomad.broker.sysbatch.ready": gauge("", "Ready evaluations of sysbatch jobs."),
  "nomad.nomad.broker.sysbatch.unacked": gauge("", "Evaluations of sysbatch jobs that are being processed."),
  "nomad.nomad.broker.wait_time": summary("ms", "How long an evaluation waits for a worker.", EVALUATION),
  "nomad.nomad.broker.process_time": summary("ms", "How long a worker holds an evaluation.", EVALUATION),
  "nomad.nomad.broker.response_time": summary("ms", "The waiting and processing time together.", EVALUATION),
  "nomad.nomad.blocked_evals.total_blocked": gauge("", "Evaluations that wait for room."),
  "nomad.nomad.blocked_evals.total_escaped": gauge("", "Blocked evaluations whose constraints name single nodes."),
  "nomad.nomad.blocked_evals.total_quota_limit": gauge("", "Evaluations that wait for a quota."),
  "nomad.nomad.blocked_evals.cpu": gauge("MHz", "The CPU that blocked evaluations need, by place.", PLACE),
  "nomad.nomad.blocked_evals.memory": gauge("MiB", "The memory that blocked evaluations need, by place.", PLACE),
  "nomad.nomad.blocked_evals.job.cpu": gauge("MHz", "The CPU that a blocked job needs.", JOB),
  "nomad.nomad.blocked_evals.job.memory": gauge("MiB", "The memory that a blocked job needs.", JOB),
  "nomad.nomad.eval.dequeue": summary("ms", "The time to take an evaluation from the broker."),
  "nomad.nomad.eval.ack": summary("ms", "The time to tell the broker that an evaluation is finished."),
  "nomad.nomad.eval.update": summary("ms", "The time to write evaluations that come without a plan."),
  "nomad.nomad.eval.reap": summary("ms", "The time to write one part of a garbage collection."),
  "nomad.nomad.worker.dequeue_eval": summary("ms", "The same as `nomad.nomad.eval.dequeue`."),
  "nomad.nomad.worker.send_ack": summary("ms", "The same as `nomad.nomad.eval.ack`."),
  "nomad.nomad.worker.submit_plan": summary("ms", "The same as `nomad.nomad.plan.submit`."),
  "nomad.nomad.worker.invoke_scheduler.service": summary("ms", "The time to schedule a service job."),
  "nomad.nomad.worker.invoke_scheduler.batch": summary("ms", "The time to schedule a batch job."),
  "nomad.nomad.worker.invoke_scheduler.system": summary("ms", "The time to schedule a system job."),
  "nomad.nomad.worker.invoke_scheduler.sysbatch": summary("ms", "The time to schedule a sysbatch job."),
  "nomad.nomad.plan.evaluate": summary("ms", "The time to check that a plan still fits."),
  "nomad.nomad.plan.submit": summary("ms", "The time to write a whole plan."),
  "nomad.nomad.plan.apply": summary("ms", "The time to write one entry of a plan."),
  "nomad.nomad.plan.queue_depth": gauge("", "Plans that are being written."),
  "nomad.nomad.plan.outstanding_apply": summary("", "The other plans that are being written when one is submitted."),
};

const state = {
  "drover.nodes": gauge("", "The nodes of the region.", ["node_pool", "status", "eligibility"]),
  "drover.deployments.active": gauge("", "Deployments that have not ended."),
  "nomad.nomad.heartbeat.active": gauge("", "Nodes whose heartbeats the leader expects."),
  "nomad.nomad.job_status.pending": gauge("", "Jobs that are pending."),
  "nomad.nomad.job_status.running": gauge("", "Jobs that are running."),
  "nomad.nomad.job_status.dead": gauge("", "Jobs that have ended."),
  "nomad.nomad.job_summary.queued": gauge("", "Allocations that could not be placed yet.", GROUP),
  "nomad.nomad.job_summary.starting": gauge("", "Allocations that are starting.", GROUP),
  "nomad.nomad.job_summary.running": gauge("", "Allocations that are running.", GROUP),
  "nomad.nomad.job_summary.complete": gauge("", "Allocations that have completed.", GROUP),
  "nomad.nomad.job_summary.failed": gauge("", "Allocations that have failed.", GROUP),
  "nomad.nomad.job_summary.lost": gauge("", "Allocations that were lost with their node.", GROUP),
  "nomad.nomad.job_summary.unknown": gauge("", "Allocations on disconnected nodes.", GROUP),
  "nomad.nomad.quota.utilization.cpu": gauge("MHz", "The CPU that is charged to a quota.", ["quota_name"]),
  "nomad.nomad.quota.utilization.cores": gauge("", "The cores that are charged to a quota.", ["quota_name"]),
  "nomad.nomad.quota.utilization.memory_mb": gauge("MiB", "The memory that is charged to a quota.", ["quota_name"]),
  "nomad.variables.locks.ttl_timer.num": gauge("", "Locks that are held."),
  "nomad.variables.locks.delay_timer.num": gauge("", "Expired locks that wait for the end of their delay."),
};

const node = {
  "nomad.client.allocated.cpu": gauge("MHz", "The CPU of the live allocations.", NODE),
  "nomad.client.allocated.memory": gauge("MiB", "The memory of the live allocations.", NODE),
  "nomad.client.allocated.max_memory": gauge("MiB", "The memory limits of the live allocations.", NODE),
  "nomad.client.allocated.disk": gauge("MiB", "The ephemeral disks of the live allocations.", NODE),
  "nomad.client.unallocated.cpu": gauge("MHz", "The CPU that is left for new allocations.", NODE),
  "nomad.client.unallocated.memory": gauge("MiB", "The memory that is left for new allocations.", NODE),
  "nomad.client.unallocated.disk": gauge("MiB", "The disk space that is left for new allocations.", NODE),
  "nomad.client.unallocated.network": gauge("Mbit/s", "The bandwidth that is not asked for.", [...NODE, "device"]),
  "nomad.client.allocations.pending": gauge("", "Allocations that have not started yet.", NODE),
  "nomad.client.allocations.blocked": gauge("", "Pending allocations that wait for another one to end.", NODE),
  "nomad.client.allocations.migrating": gauge("", "Pending allocations that fetch a disk from another node.", NODE),
  "nomad.client.allocations.running": gauge("", "Allocations that are running.", NODE),
  "nomad.client.allocations.terminal": gauge("", "Ended allocations whose files are still there.", NODE),
  "nomad.client.tasks.pending": gauge("", "Tasks that wait for their start.", NODE),
  "nomad.client.tasks.running": gauge("", "Tasks that are running.", NODE),
  "nomad.client.tasks.dead": gauge("", "Tasks that have ended.", NODE),
  "nomad.client.allocs.running": counter("", "Starts of a task.", TASK),
  "nomad.client.allocs.restart": counter("", "Restarts of a task.", TASK),
  "nomad.client.allocs.complete": counter("", "Tasks that have ended without failing.", TASK),
  "nomad.client.allocs.failed": counter("", "Tasks that have failed for good.", TASK),
  "nomad.client.alloc_hook.prerun.elapsed": summary("ms", "The time for a step that prepares an allocation.", HOOK),
  "nomad.client.alloc_hook.prerun.success": counter("", "Successful steps that prepare an allocation.", HOOK),
  "nomad.client.alloc_hook.prerun.failed": counter("", "Failed steps that prepare an allocation.", HOOK),
  "nomad.client.task_hook.prestart.elapsed": summary("ms", "The time for a step that prepares a task.", HOOK),
  "nomad.client.task_hook.prestart.success": counter("", "Successful steps that prepare a task.", HOOK),
  "nomad.client.task_hook.prestart.failed": counter("", "Failed steps that prepare a task.", HOOK),
};

const host = {
  "nomad.client.uptime": gauge("s", "The time since the machine has booted.", NODE),
  "nomad.client.host.cpu.idle": gauge("percent", "The time in which a core is idle.", CORE),
  "nomad.client.host.cpu.user": gauge("percent", "The time that a core spends in programs.", CORE),
  "nomad.client.host.cpu.system": gauge("percent", "The time that a core spends in the kernel.", CORE),
  "nomad.client.host.cpu.total_percent": gauge("percent", "The time in which a core is busy.", CORE),
  "nomad.client.host.cpu.total": gauge("percent", "The same as `total_percent`.", CORE),
  "nomad.client.host.cpu.total_ticks": gauge("MHz", "The used part of a core.", CORE),
  "nomad.client.host.cpu.total_ticks_count": counter("MHz", "The sum of all samples of `total_ticks`.", CORE),
  "nomad.client.host.memory.total": gauge("bytes", "The memory of the machine.", NODE),
  "nomad.client.host.memory.used": gauge("bytes", "The memory that is not available.", NODE),
  "nomad.client.host.memory.available": gauge("bytes", "The memory that is free or can be reclaimed.", NODE),
  "nomad.client.host.memory.free": gauge("bytes", "The memory that is not even used as a cache.", NODE),
  "nomad.client.host.disk.size": gauge("bytes", "The size of a file system.", DISK),
  "nomad.client.host.disk.used": gauge("bytes", "The used space of a file system.", DISK),
  "nomad.client.host.disk.available": gauge("bytes", "The free space of a file system.", DISK),
  "nomad.client.host.disk.used_percent": gauge("percent", "The used share of a file system's space.", DISK),
  "nomad.client.host.disk.inodes_percent": gauge("percent", "The used share of a file system's inodes.", DISK),
};

const tasks = {
  "nomad.client.allocs.cpu.allocated": gauge("MHz", "The CPU that a task has been given.", TASK),
  "nomad.client.allocs.cpu.user": gauge("percent", "The share of one core that it uses in its own code.", TASK),
  "nomad.client.allocs.cpu.system": gauge("percent", "The share of one core that it uses in the kernel.", TASK),
  "nomad.client.allocs.cpu.total_percent": gauge("percent", "The sum of these two shares.", TASK),
  "nomad.client.allocs.cpu.total_ticks": gauge("MHz", "The CPU that a task uses.", TASK),
  "nomad.client.allocs.cpu.total_ticks_count": counter("MHz", "The sum of all samples of `total_ticks`.", TASK),
  "nomad.client.allocs.memory.allocated": gauge("bytes", "The memory that a task has been given.", TASK),
  "nomad.client.allocs.memory.rss": gauge("bytes", "The resident memory of a task.", TASK),
  "nomad.client.allocs.memory.usage": gauge("bytes", "The same as `rss`.", TASK),
};

/** The metrics, grouped under the headings of the reference page. */
export const metricSections = {
  "Every agent": agent,
  "Servers: requests": requests,
  "Servers: consensus": consensus,
  "The leader: scheduling": scheduling,
  "The leader: the state of the region": state,
  Clients: node,
  "Clients with `publish_node_metrics`": host,
  "Clients with `publish_allocation_metrics`": tasks,
};

export const metricTable = {
  ...agent,
  ...requests,
  ...consensus,
  ...scheduling,
  ...state,
  ...node,
  ...host,
  ...tasks,
};

type Table = typeof metricTable;

/** The names of the metrics of a type. */
export type MetricName<T extends MetricType = MetricType> = {
  [N in keyof Table]: Table[N]["type"] extends T ? N : never;
}[keyof Table];

export type Labels = Readonly<Record<string, string>>;
export type LabelsOf<N extends MetricName> = Readonly<Record<Table[N]["labels"][number], string>>;
