import { type Metric, metricSections } from "#core/telemetry";

/** The metrics of Nomad that Drover does not have, with the reasons. */
export const absentMetrics: readonly (readonly [names: readonly string[], reason: string])[] = [
  [
    ["free_count", "malloc_count", "heap_objects", "num_goroutines"].map((name) => `nomad.runtime.${name}`),
    "They describe Go's runtime. Watch `nomad.runtime.alloc_bytes` and `drover.runtime.event_loop_delay` instead.",
  ],
  [
    [
      "nomad.raft.commitNumLogs",
      "nomad.raft.fsm.enqueue",
      "nomad.raft.leader.oldestLogAge",
      "nomad.memberlist.msg.alive",
    ],
    "They describe internals of Go libraries. Compare `drover.raft.commit_index` with `nomad.raft.appliedIndex` instead.",
  ],
  [
    ["cpu.throttled_periods", "cpu.throttled_time", "memory.swap"].map((name) => `nomad.client.allocs.${name}`),
    "Drover's task drivers do not measure throttling and swap.",
  ],
  [
    ["broker._core.ready", "broker._core.unacked", "worker.invoke_scheduler._core"].map(ofServer),
    "Garbage collection needs no evaluations. `nomad.nomad.eval.reap` times its writes.",
  ],
  [
    ["job.batch_deregister", "fsm.batch_deregister_job"].map(ofServer),
    "Dead jobs are removed with all other garbage, which `nomad.nomad.fsm.delete_eval` times.",
  ],
  [
    ["acl.expire_one_time_tokens", "fsm.apply_one_time_token_expire"].map(ofServer),
    "One-time tokens have no separate garbage collection.",
  ],
  [["nomad.nomad.broker.total_cancelable"], "Superseded evaluations are cancelled within one tick of the leader."],
  [
    ["eval.create", "eval.reblock", "worker.create_eval", "worker.update_eval", "worker.reblock_eval"].map(ofServer),
    "Workers write these evaluations together with the plan, which `nomad.nomad.plan.submit` times.",
  ],
  [
    ["plan.wait_for_index", "worker.wait_for_index", "plan.optimistic_apply", "plan.raft_dispatch"].map(ofServer),
    "Workers run on the leader and read its state directly, so these steps do not exist.",
  ],
  [
    ["nomad.nomad.plan.sign_identities"],
    "Identities are signed when a node asks for them, and not as a part of a plan.",
  ],
  [["nomad.nomad.alloc.get_allocs"], "Nodes do not fetch allocations; see `nomad.nomad.client.get_client_allocs`."],
  [
    ["leader.reconcile", "leader.reconcileMember"].map(ofServer),
    "Autopilot adds and removes servers. Watch `nomad.nomad.autopilot.healthy` instead.",
  ],
];

function ofServer(name: string): string {
  return `nomad.nomad.${name}`;
}

const HEAD = `# Metrics

This page is generated from \`core/telemetry/table.ts\`:
\`DROVER_WRITE_METRICS=1 npx vitest run --project unit test/tidy/metrics.test.ts\`.
[Observability](../observability.md) explains how to collect the metrics.

For Prometheus, the dots in a name become underscores. Every metric also has the label \`host\`, and empty labels are left out. A counter or
a summary appears when it gets its first value. Unlike in Nomad, the metrics of clients have no label \`node_scheduling_eligibility\`,
because only the servers know its value; \`drover.nodes\` has it.
`;

const code = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(", ");

/** Returns the text of docs/reference/metrics.md. */
export function metricsPage(): string {
  const sections = Object.entries(metricSections).map(([heading, metrics]) => {
    const rows = Object.entries<Metric>(metrics).map(
      ([name, { type, unit, labels, help }]) => `| \`${name}\` | ${type} | ${unit} | ${code(labels)} | ${help} |\n`,
    );
    return `## ${heading}\n\n| name | type | unit | labels | meaning |\n|---|---|---|---|---|\n${rows.join("")}`;
  });
  const absent = absentMetrics.map(([names, reason]) => `| ${code(names)} | ${reason} |\n`).join("");
  return [HEAD, ...sections, `## Metrics of Nomad that Drover lacks\n\n| names | reason |\n|---|---|\n${absent}`].join(
    "\n",
  );
}
