/**
 * Decides what an allocation and its tasks do next: lifecycle stages, restarts, kills, task events and health. These
 * are synchronous state machines; `services/client/alloc` passes in what happens and carries out their effects.
 */
export { AllocMachine } from "./alloc-machine.ts";
export type { AllocEffect, AllocRules, AllocSnapshot, SinceBoot } from "./alloc-machine.ts";
export { type EventDraft, events, type Exit, isSuccess } from "./events.ts";
export { type ChecksHealth, type Health, judgeHealth } from "./health.ts";
export { type PauseState, pauseOverrides } from "./pause.ts";
export { type TaskSpec, taskSpec } from "./spec.ts";
export type { DescribedStatus } from "./status.ts";
export type { TaskInput, TaskTimer } from "./task-input.ts";
export type { TaskEffect, TaskMachine } from "./task-machine.ts";
