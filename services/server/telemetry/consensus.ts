import type { Result } from "#core/base";
import type { Command } from "#core/fsm";
import { entryCount, lastIndexOf, type PersistEffect, type Raft, type RaftStatus } from "#core/raft";
import { type MetricName, type Reading, reading, type Telemetry } from "#core/telemetry";
import { Consensus, type Machine, type Written } from "#server/consensus";
import { timed } from "./timed.ts";

type Timings = ReadonlyMap<string | undefined, MetricName<"summary">>;
type Arguments = ConstructorParameters<typeof Consensus>;

const APPLY_TIMES: Timings = new Map<Command["name"], MetricName<"summary">>([
  ["jobRegister", "nomad.nomad.fsm.register_job"],
  ["jobDeregister", "nomad.nomad.fsm.deregister_job"],
  ["nodeRegister", "nomad.nomad.fsm.register_node"],
  ["nodeStatusUpdate", "nomad.nomad.fsm.node_status_update"],
  ["nodeReports", "nomad.nomad.fsm.alloc_client_update"],
  ["planResult", "nomad.nomad.fsm.apply_plan_results"],
  ["evaluationUpdate", "nomad.nomad.fsm.update_eval"],
  ["evaluationsDelete", "nomad.nomad.fsm.delete_eval"],
  ["reap", "nomad.nomad.fsm.delete_eval"],
  ["schedulerConfigure", "nomad.nomad.fsm.apply_scheduler_config"],
  ["variableChange", "nomad.nomad.fsm.apply_sv_operation"],
  ["rootKeyAdd", "nomad.nomad.fsm.apply_wrapped_root_key_upsert"],
  ["autopilotConfigure", "nomad.nomad.fsm.autopilot"],
  ["regionFound", "nomad.nomad.fsm.cluster_meta"],
  ["timelinesUpdate", "drover.fsm.update_timelines"],
]);

const WRITE_TIMES: Timings = new Map<Command["name"], MetricName<"summary">>([
  ["planResult", "nomad.nomad.plan.apply"],
  ["evaluationUpdate", "nomad.nomad.eval.update"],
  ["reap", "nomad.nomad.eval.reap"],
]);

/** The shortest interval over which saturation (the fraction of time spent applying entries) is computed. */
const SATURATION_MS = 1000;

/** A `Consensus` that records metrics about its work. */
export class MeasuredConsensus extends Consensus {
  readonly #telemetry: Telemetry;
  readonly #disk: DiskMeter;
  #role: RaftStatus["role"] | undefined;
  #electedAtMs: number | undefined;

  constructor(raft: Raft, machine: Machine, ports: Arguments[2], options: Arguments[3], telemetry: Telemetry) {
    const disk = new DiskMeter(ports.log, telemetry);
    super(raft, measuredMachine(machine, telemetry), { ...ports, log: disk }, options);
    this.#telemetry = telemetry;
    this.#disk = disk;
    // Start the counters at 0. Prometheus notices the first increase of a counter only if it has seen it before.
    for (const role of ["follower", "candidate", "leader"] as const)
      telemetry.metrics.record(`nomad.raft.state.${role}`, 0);
    telemetry.metrics.record("nomad.raft.transition.heartbeat_timeout", 0);
    telemetry.metrics.addCollector(() => this.#gauges());
    this.onLeadership(() => this.#noteRole());
  }

  override propose(command: Command, requestId?: string): Promise<Result<Written>> {
    const { clock, metrics } = this.#telemetry;
    const startMs = clock.monotonicMs();
    const written = super.propose(command, requestId);
    metrics.count("nomad.raft.apply");
    void written.then(({ ok }) => {
      if (!ok) return;
      const [elapsedMs, name] = [clock.monotonicMs() - startMs, WRITE_TIMES.get(command.name)];
      metrics.record("nomad.raft.commitTime", elapsedMs);
      if (name) metrics.record(name, elapsedMs);
    });
    return written;
  }

  override readIndex(): Promise<Result<number>> {
    this.#telemetry.metrics.count("nomad.raft.barrier");
    return timed(this.#telemetry, "nomad.nomad.leader.barrier", () => super.readIndex());
  }

  override durable(epoch: number, index: number, term: number): void {
    this.#disk.durable(index);
    super.durable(epoch, index, term);
  }

  #noteRole(): void {
    const { clock, metrics } = this.#telemetry;
    const [before, { role }] = [this.#role, this.status()];
    this.#role = role;
    if (role !== before) {
      if (role !== "pre-candidate") metrics.count(`nomad.raft.state.${role}`);
      // A single server wins its election in one step and is never seen as a candidate, so count that role here.
      if (role === "leader" && before !== "candidate") metrics.count("nomad.raft.state.candidate");
      if (before === "follower" && role === "pre-candidate") metrics.count("nomad.raft.transition.heartbeat_timeout");
      this.#electedAtMs = role === "leader" ? clock.monotonicMs() : undefined;
    }
    if (this.#electedAtMs === undefined || !this.leadership.isEstablished) return;
    metrics.recordSince("nomad.nomad.leader.establish_leadership", this.#electedAtMs);
    this.#electedAtMs = undefined;
  }

  #gauges(): Reading[] {
    const { term, leader, role, appliedIndex, commitIndex, lastIndex, configuration } = this.status();
    return [
      reading("drover.raft.is_leader", Number(role === "leader")),
      reading("drover.raft.has_leader", Number(leader !== undefined)),
      reading("drover.raft.term", term),
      reading("drover.raft.commit_index", commitIndex),
      reading("drover.raft.last_contact", this.lastContactMs),
      reading("nomad.raft.appliedIndex", appliedIndex),
      reading("nomad.raft.lastIndex", lastIndex),
      reading("nomad.raft.peers", configuration.members.length),
      reading("nomad.raft.leader.dispatchNumLogs", this.#disk.latestEntries),
      reading("nomad.state.snapshotIndex", this.store.lastIndex),
    ];
  }
}

function measuredMachine(machine: Machine, { clock, metrics }: Telemetry): Machine {
  let [sinceMs, busyMs] = [clock.monotonicMs(), 0];
  const noteSaturation = (nowMs: number): void => {
    if (nowMs - sinceMs < SATURATION_MS) return;
    metrics.record("nomad.raft.thread.fsm.saturation", busyMs / (nowMs - sinceMs));
    [sinceMs, busyMs] = [nowMs, 0];
  };
  // An idle server applies nothing, so reading the metrics also takes a sample.
  metrics.addCollector(() => {
    noteSaturation(clock.monotonicMs());
    return [];
  });
  return {
    get store() {
      return machine.store;
    },
    apply(index, bytes) {
      const startMs = clock.monotonicMs();
      const applied = machine.apply(index, bytes);
      const [endMs, name] = [clock.monotonicMs(), APPLY_TIMES.get(applied.changes.command)];
      metrics.record("nomad.raft.fsm.apply", endMs - startMs);
      if (name) metrics.record(name, endMs - startMs);
      busyMs += endMs - startMs;
      noteSaturation(endMs);
      return applied;
    },
  };
}

/** Times the writes to the log. Writes overlap, and only one of them is timed at any moment. */
class DiskMeter {
  latestEntries = 0;
  readonly #log: Arguments[2]["log"];
  readonly #telemetry: Telemetry;
  #timed: { readonly index: number; readonly startMs: number } | undefined;

  constructor(log: Arguments[2]["log"], telemetry: Telemetry) {
    this.#log = log;
    this.#telemetry = telemetry;
  }

  append(effect: PersistEffect): void {
    const last = effect.runs.at(-1);
    if (effect.truncateAfter !== undefined) this.#timed = undefined;
    if (last) {
      this.latestEntries = entryCount(effect.runs);
      this.#timed ??= { index: lastIndexOf(last), startMs: this.#telemetry.clock.monotonicMs() };
    }
    this.#log.append(effect);
  }

  release(before: number): void {
    this.#log.release(before);
  }

  durable(index: number): void {
    if (!this.#timed || index < this.#timed.index) return;
    this.#telemetry.metrics.recordSince("nomad.raft.leader.dispatchLog", this.#timed.startMs);
    this.#timed = undefined;
  }
}
