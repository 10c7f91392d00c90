/** The servers' `autoscaler` block, without its secrets. */
export interface AutoscalerSettings {
  readonly mode: "on" | "opt-in" | "off";
  readonly cooldownMs: number;
  readonly intervalMs: number;
  /** The Prometheus servers that checks may name as their source. */
  readonly sources: readonly { readonly name: string; readonly namespaces: readonly string[] }[];
}

export const defaultSettings: AutoscalerSettings = { mode: "on", cooldownMs: 300_000, intervalMs: 10_000, sources: [] };

export const usageOperations = ["avg", "min", "max", "sum"] as const;
export const usageMetrics = ["cpu", "cpu-allocated", "memory", "memory-allocated"] as const;
export const queues = ["pending_dispatches", "running_dispatches", "open_dispatches", "queued_allocations"] as const;

/** Measures the running allocations of the scaled group. */
export interface UsageQuery {
  readonly kind: "usage";
  readonly operation: (typeof usageOperations)[number];
  readonly metric: (typeof usageMetrics)[number];
}

/** Counts the work of a job in the namespace of the scaled group. */
export interface QueueQuery {
  readonly kind: "queue";
  readonly queue: (typeof queues)[number];
  readonly jobId: string;
}

interface PrometheusQuery {
  readonly kind: "prometheus";
  readonly source: string;
  readonly text: string;
  readonly windowMs: number;
  readonly offsetMs: number;
  /** Whether the strategy needs all values of the window, and not only the latest. */
  readonly isRange: boolean;
}

export type Query = UsageQuery | QueueQuery | PrometheusQuery | { readonly kind: "none" };

export interface TargetValue {
  readonly kind: "target-value";
  readonly target: number;
  readonly threshold: number;
  readonly maxUp: number;
  readonly maxDown: number;
}

export interface Threshold {
  readonly kind: "threshold";
  readonly lower: number;
  readonly upper: number;
  readonly trigger: number;
  readonly action: "delta" | "percentage" | "value";
  readonly amount: number;
}

export type Strategy =
  | TargetValue
  | Threshold
  | { readonly kind: "fixed-value"; readonly value: number }
  | { readonly kind: "pass-through" };

export interface ScalingCheck {
  readonly name: string;
  readonly group: string;
  readonly failsOnError: boolean;
  readonly query: Query;
  readonly strategy: Strategy;
}

/** A policy that the region acts on, with all its defaults. */
export interface ScalingPlan {
  readonly intervalMs: number;
  readonly cooldownMs: number;
  readonly upCooldownMs: number;
  readonly isDryRun: boolean;
  /** Whether the policy demands the region's autoscaler even if another one scales the group. */
  readonly insists: boolean;
  readonly checks: readonly ScalingCheck[];
}
