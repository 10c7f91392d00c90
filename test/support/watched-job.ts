import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentProcess, until } from "./agent-process.ts";
import { type AllocRow, eventLines, scriptJob } from "./script-job.ts";

/** A job with one allocation that is never replaced. Tests use it to watch the events and files of that allocation. */
export class WatchedJob {
  readonly folder: string;
  readonly #agent: AgentProcess;
  readonly #allocId: string;

  private constructor(agent: AgentProcess, allocId: string, dataDirectory: string) {
    this.#agent = agent;
    this.#allocId = allocId;
    this.folder = join(dataDirectory, "alloc", allocId);
  }

  static async run(
    agent: AgentProcess,
    dataDirectory: string,
    ...[id, script, more]: Parameters<typeof scriptJob>
  ): Promise<WatchedJob> {
    const group = { ReschedulePolicy: { Attempts: 0, Unlimited: false }, ...more?.group };
    await agent.call("/v1/jobs", scriptJob(id, script, { type: "batch", ...more, group }));
    const placed = await until(
      `${id} is placed`,
      async () => (await agent.call<AllocRow[]>(`/v1/job/${id}/allocations`))[0],
    );
    return new WatchedJob(agent, placed.ID, dataDirectory);
  }

  allocation(): Promise<AllocRow> {
    return this.#agent.call(`/v1/allocation/${this.#allocId}`);
  }

  async events(): Promise<string[]> {
    return eventLines(await this.allocation());
  }

  /** Reads a file by its path relative to the folder of the allocation. A missing file counts as empty. */
  read(path = "alloc/logs/main.stdout.0"): string {
    return existsSync(join(this.folder, path)) ? readFileSync(join(this.folder, path), "utf8") : "";
  }

  prints(text: string, path?: string): Promise<boolean> {
    return this.#until(`the task writes ${JSON.stringify(text)}`, () => this.read(path).includes(text));
  }

  reports(text: string): Promise<string> {
    return this.#until(`an event says ${text}`, async () => (await this.events()).find((line) => line.includes(text)));
  }

  /** Waits until the allocation has ended, and returns its final status. */
  ends(): Promise<string> {
    return this.#until("the allocation ends", async () => {
      const { ClientStatus } = await this.allocation();
      return ["complete", "failed"].includes(ClientStatus) && ClientStatus;
    });
  }

  #until<T>(...[what, look]: Parameters<typeof until<T>>): Promise<T> {
    return until(what, look).catch(async (error: Error) => {
      throw new Error([error.message, ...(await this.events()), this.read()].join("\n"));
    });
  }
}
