import { setTimeout as sleep } from "node:timers/promises";
import type { CanaryState } from "#core/canary";
import { until } from "#test/support";
import type { Child, MeshWorld } from "./world.ts";

const PATIENCE_MS = 60_000;

export interface StoredCanary {
  readonly phase: CanaryState["phase"];
  readonly phaseSinceMs: number;
  readonly step: number;
  readonly pausedSinceMs?: number;
  readonly ending?: { readonly outcome: string };
}

type CanaryLine = Readonly<Record<string, unknown>> & { readonly Event: string; readonly Text: string };

/** A rollout of a service. It stays the same object when another process takes control of it. */
export class Rollout {
  readonly #world: MeshWorld;
  readonly #service: string;
  #controller: Child;

  private constructor(world: MeshWorld, service: string, controller: Child) {
    this.#world = world;
    this.#service = service;
    this.#controller = controller;
  }

  static start(world: MeshWorld, service: string, args: readonly string[]): Rollout {
    return new Rollout(world, service, world.drover(["mesh", "canary", service, ...args, "-json"]));
  }

  /** Kills the controlling process and starts another one, unless the rollout has already ended. */
  async replaceController(): Promise<void> {
    if (!this.#controller.isAlive) return;
    await this.#controller.end("SIGKILL");
    this.#controller = this.#world.drover(["mesh", "canary", this.#service, "-json"]);
  }

  /** Waits until the current controller has printed an event with these fields. */
  async says(event: string, fields: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const wanted = Object.entries({ ...fields, Event: event });
    await this.#wait(`${this.#service} says ${event}`, () =>
      this.#lines().some((line) => wanted.every(([name, value]) => line[name] === value)),
    );
  }

  /** Waits until the controller is connected to Consul. */
  async isHeard(): Promise<void> {
    await this.#wait(`${this.#service} is connected`, async () => {
      const remark = this.#lines().findLast(({ Event: name }) => name === "remark");
      const isCutOff = remark?.Text.startsWith("nothing is changed until Consul answers") === true;
      return !isCutOff && (await this.state()) !== undefined;
    });
  }

  /**
   * Reads the stored state. The query is consistent, because after a restart Consul may answer before it has loaded its
   * log.
   */
  async state(): Promise<StoredCanary> {
    return this.#world.consul.call<StoredCanary>(`/kv/drover-mesh/canary/${this.#service}/state?raw&consistent`);
  }

  async reaches(...phases: readonly CanaryState["phase"][]): Promise<void> {
    const endMs = performance.now() + PATIENCE_MS;
    while (!phases.includes((await this.state()).phase)) {
      if (performance.now() > endMs) throw new Error(`${this.#service} is not ${phases.join()}:\n${this.#output}`);
      await sleep(1);
    }
  }

  async command(name: "pause" | "resume" | "approve" | "abort"): Promise<string> {
    const { out, err } = await this.#world.runAsync("mesh", "canary", name, this.#service);
    return `${err}${out}`;
  }

  /** Runs `mesh canary skip` in another process, without waiting for the controller to act on it. */
  skip(): void {
    void this.#world.runAsync("mesh", "canary", "skip", this.#service);
  }

  /** Skips steps until the phase is reached. */
  async skipTo(phase: CanaryState["phase"]): Promise<void> {
    while ((await this.state()).phase !== phase) await this.#world.runAsync("mesh", "canary", "skip", this.#service);
  }

  /** Waits for the current controller to exit, and returns its exit code and the text of its `ended` event. */
  async end(): Promise<{ readonly code: number | null; readonly text: string }> {
    await this.#wait(`${this.#service} ends`, () => !this.#controller.isAlive);
    const ended = this.#lines().find(({ Event: name }) => name === "ended");
    return { code: this.#controller.process.exitCode, text: ended?.Text ?? "" };
  }

  get #output(): string {
    return this.#controller.output;
  }

  #lines(): CanaryLine[] {
    const whole = this.#output.split("\n").slice(0, -1);
    return whole.filter((line) => line.startsWith("{")).map((line) => JSON.parse(line) as CanaryLine);
  }

  async #wait(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    await until(what, holds, PATIENCE_MS).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.#output}`);
    });
  }
}
