import { err, ok, type Result, uuidFrom } from "#core/base";
import { JOB_TYPES, Worker, type WorkerPorts } from "./worker.ts";

/** The default number of workers. Each waits for the disk most of the time, so it takes several to keep the disk busy. */
const WORKERS = 4;
const WORKERS_MAX = 64;
/** Nomad's name for the scheduler that collects garbage. It is accepted, but in Drover the leader does that itself. */
const CORE = "_core";

export interface SchedulerSettings {
  readonly count: number;
  /** The types of the jobs whose evaluations the workers take. */
  readonly types: readonly string[];
}

export interface WorkerStatus {
  readonly id: string;
  readonly startedAtMs: number;
  readonly activity: "paused" | "waiting" | "scheduling";
}

/**
 * The scheduling workers of a server. They run only while the server is the leader. Their settings are kept from one
 * term to the next.
 */
export class Schedulers {
  readonly #ports: Pick<WorkerPorts, "clock" | "random">;
  readonly #ids: string[] = [];
  #settings: SchedulerSettings = { count: WORKERS, types: [...JOB_TYPES, CORE] };
  #term: WorkerPorts | undefined;
  #workers: readonly Worker[] = [];
  #startedAtMs: number;

  constructor(ports: Pick<WorkerPorts, "clock" | "random">) {
    this.#ports = ports;
    this.#startedAtMs = ports.clock.nowMs();
  }

  get settings(): SchedulerSettings {
    return this.#settings;
  }

  /** Replaces the workers with those of a new term. Without a term, there are none. */
  start(term: WorkerPorts | undefined): void {
    const { count, types } = this.#settings;
    // A worker that has been replaced finishes its evaluation, and then gets no other.
    const dequeue: WorkerPorts["dequeue"] = () => (this.#workers === workers ? term?.dequeue(types) : undefined);
    const workers: Worker[] = term ? Array.from({ length: count }, () => new Worker({ ...term, dequeue })) : [];
    this.#term = term;
    this.#workers = workers;
    this.#startedAtMs = this.#ports.clock.nowMs();
  }

  wake(): void {
    for (const worker of this.#workers) worker.wake();
  }

  configure({ count, types }: SchedulerSettings): Result<void> {
    const known = [...JOB_TYPES, CORE];
    if (count < 0 || count > WORKERS_MAX || types.some((type) => !known.includes(type)))
      return err("bad_request", "Invalid request", {
        hint: `num_schedulers must be 0 to ${WORKERS_MAX}, and enabled_schedulers may contain ${known.join(", ")}`,
      });
    this.#settings = { count, types: [...new Set(types)] };
    this.start(this.#term);
    this.wake();
    return ok(undefined);
  }

  statuses(): WorkerStatus[] {
    return Array.from({ length: this.#settings.count }, (_, at) => ({
      id: (this.#ids[at] ??= uuidFrom(this.#ports.random)),
      startedAtMs: this.#startedAtMs,
      activity: activityOf(this.#workers[at]),
    }));
  }
}

function activityOf(worker: Worker | undefined): WorkerStatus["activity"] {
  if (!worker) return "paused";
  return worker.isRunning ? "scheduling" : "waiting";
}
