import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { type Clock, err, ok, type Result } from "#core/base";
import type { TaskUsage } from "#client/driver/contract";
import { Driver, type TaskResourceUsage } from "#plugin-protocol/driver";
import type { Channel } from "./channel.ts";

const MEASURE_EVERY_MS = 1_000;

/** Measures a task. Plugins report the use of the processor in percent, which this class adds up to seconds. */
export class UsageMeter {
  readonly #clock: Clock;
  #latest: { readonly atMs: number; readonly total: TaskUsage; readonly reported: TaskResourceUsage } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  follow(channel: Channel, taskId: string, signal: AbortSignal): void {
    const request = { taskId, collectionInterval: durationFromMs(MEASURE_EVERY_MS) };
    const receive = (reported: TaskResourceUsage | undefined): void => {
      if (reported) this.#latest = { atMs: this.#clock.monotonicMs(), total: this.#total(), reported };
    };
    void channel.follow(
      Driver.method.taskStats,
      request,
      (message) => message.ok && receive(message.value.stats?.aggResourceUsage),
      signal,
    );
  }

  usage(): Result<TaskUsage> {
    return this.#latest ? ok(this.#total()) : err("unavailable", "the plugin has not measured the task yet");
  }

  #total(): TaskUsage {
    if (this.#latest === undefined) return { rssBytes: 0, userSeconds: 0, systemSeconds: 0 };
    const { atMs, total, reported } = this.#latest;
    const { cpu, memory } = reported;
    // A plugin that divides by an interval of zero reports NaN.
    const seconds = (percent = 0): number =>
      Number.isFinite(percent) ? ((percent / 100) * (this.#clock.monotonicMs() - atMs)) / 1000 : 0;
    return {
      rssBytes: Number(memory?.rss || memory?.usage || 0),
      userSeconds: total.userSeconds + seconds(cpu?.userMode || cpu?.systemMode ? cpu.userMode : cpu?.percent),
      systemSeconds: total.systemSeconds + seconds(cpu?.systemMode),
    };
  }
}
