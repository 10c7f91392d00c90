import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "./agent-process.ts";
import { type AllocRow, eventLines } from "./script-job.ts";
import type { SecretsWorld } from "./secrets-world.ts";

/** The file `local/starts` gets one line for each start, with the value of `SHOWN`. */
const RECORD_START = 'echo "$SHOWN" >>local/starts';

/** Returns a task in the form of the API. The task records each of its starts, and then runs `script`. */
export function recordingTask(name: string, more: object, script = "exec sleep 3600"): object {
  const Config = { command: "/bin/sh", args: ["-c", `${RECORD_START}; ${script}`] };
  return { Name: name, Driver: "raw_exec", Config, Resources: { CPU: 10, MemoryMB: 16 }, ...more };
}

/** A job with one allocation, which is neither restarted nor replaced when it fails. */
export class SecretsJob {
  readonly id: string;
  protected readonly world: SecretsWorld;
  #allocId: string | undefined;

  constructor(world: SecretsWorld, id: string) {
    this.world = world;
    this.id = id;
  }

  async register(tasks: readonly object[], group: object = {}): Promise<this> {
    const policies = {
      RestartPolicy: { Attempts: 0, Mode: "fail" },
      ReschedulePolicy: { Attempts: 0, Unlimited: false },
      Update: { MaxParallel: 0 },
      EphemeralDisk: { SizeMB: 110 },
    };
    const TaskGroups = [{ Name: "work", Tasks: tasks, ...policies, ...group }];
    await this.world.server.call("/v1/jobs", { Job: { ID: this.id, TaskGroups } });
    return this;
  }

  async stop(): Promise<void> {
    await this.world.server.call(`/v1/job/${this.id}`, undefined, "DELETE");
  }

  async allocation(): Promise<AllocRow> {
    const alloc = await until(`${this.id} is placed`, async () => {
      const all = await this.world.server.call<AllocRow[]>(`/v1/job/${this.id}/allocations`);
      if (all.length > 1) throw new Error(`the allocation of ${this.id} was replaced`);
      return all[0];
    });
    this.#allocId = alloc.ID;
    return alloc;
  }

  /** Works like `until`, and adds the events of the tasks to its error. */
  until<T>(what: string, look: Parameters<typeof until<T>>[1], limitMs?: number): Promise<T> {
    return until(`${this.id}: ${what}`, look, limitMs, this.world.pollMs).catch(async (error: Error) => {
      const alloc = await this.allocation();
      const events = Object.keys(alloc.TaskStates ?? {}).flatMap((task) => eventLines(alloc, task));
      throw new Error([error.message, ...events].join("\n"));
    });
  }

  async reaches(status: string): Promise<void> {
    await this.until(`it is ${status}`, async () => (await this.allocation()).ClientStatus === status);
  }

  event(pattern: RegExp, task = "main"): Promise<string> {
    const look = async () => eventLines(await this.allocation(), task).find((line) => pattern.test(line));
    return this.until(`an event matches ${pattern}`, look);
  }

  /** Returns the value of `SHOWN` at each start, as soon as there have been `count` starts. */
  async starts(count = 1, task = "main"): Promise<string[]> {
    if (this.#allocId === undefined) await this.allocation();
    const lines = (): string[] => this.file("local/starts", task).split("\n").slice(0, -1);
    return this.until(`${task} has started ${count} times`, () => lines().length >= count && lines());
  }

  pathOf(path: string, task = "main"): string {
    return join(this.world.folder, "client/alloc", this.#allocId ?? "", task, path);
  }

  file(path: string, task = "main"): string {
    const whole = this.pathOf(path, task);
    return existsSync(whole) ? readFileSync(whole, "utf8") : "";
  }
}
