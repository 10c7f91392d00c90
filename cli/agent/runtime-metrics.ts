import { performance, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { type Metrics, reading } from "#core/telemetry";

/** The interval of the probe timer. The event loop delay is measured by how late this timer fires. */
const PROBE_MS = 100;
/** The processor time is read once in this many probes. */
const PROBES_PER_SAMPLE = 10;

/**
 * Records the memory, garbage collection, event loop and CPU metrics of this process until the result is disposed of.
 */
export function measureRuntime(metrics: Metrics, isServer: boolean): Disposable {
  const collections = { count: 0, pausesNs: 0 };
  const observer = new PerformanceObserver((entries) => {
    for (const { duration } of entries.getEntries()) {
      collections.count++;
      collections.pausesNs += duration * 1e6;
      metrics.record("nomad.runtime.gc_pause_ns", duration * 1e6);
    }
  });
  observer.observe({ entryTypes: ["gc"] });
  metrics.addCollector(() => {
    const heap = getHeapStatistics();
    return [
      reading("nomad.runtime.alloc_bytes", heap.used_heap_size),
      reading("drover.runtime.heap_limit", heap.heap_size_limit),
      reading("nomad.runtime.sys_bytes", process.memoryUsage.rss()),
      reading("nomad.runtime.total_gc_runs", collections.count),
      reading("nomad.runtime.total_gc_pause_ns", Math.round(collections.pausesNs)),
    ];
  });
  const sample = loadSampler(metrics, isServer);
  let [probes, lastMs] = [0, performance.now()];
  const timer = setInterval(() => {
    const nowMs = performance.now();
    metrics.record("drover.runtime.event_loop_delay", Math.max(0, nowMs - lastMs - PROBE_MS));
    lastMs = nowMs;
    if (++probes % PROBES_PER_SAMPLE === 0) sample();
  }, PROBE_MS);
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      observer.disconnect();
    },
  };
}

function loadSampler(metrics: Metrics, isServer: boolean): () => void {
  let [loop, cpuSeconds] = [performance.eventLoopUtilization(), 0];
  return () => {
    const { utilization } = performance.eventLoopUtilization(loop);
    const { user, system } = process.cpuUsage();
    metrics.record("drover.runtime.event_loop_utilization", utilization);
    // Raft runs on the main thread.
    if (isServer) metrics.record("nomad.raft.thread.main.saturation", utilization);
    metrics.record("drover.runtime.cpu_time", (user + system) / 1e6 - cpuSeconds);
    [loop, cpuSeconds] = [performance.eventLoopUtilization(), (user + system) / 1e6];
  };
}
