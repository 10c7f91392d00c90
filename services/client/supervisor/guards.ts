import type { Logger } from "#core/base";
import { FileGuard } from "./file-guard.ts";
import { type OutsideRun, PipeGuard } from "./pipe-guard.ts";

/** Protects the node from tasks that hold the kernel's locks of pipes, files and folders. */
export class Guards {
  readonly files: FileGuard;
  readonly #pipes: PipeGuard;

  readonly outsideRuns = {
    set: (runId: string, run: OutsideRun): void => {
      this.#pipes.outsideRuns.set(runId, run);
      this.files.add(runId, run.cgroup);
    },
    delete: (runId: string): void => {
      this.#pipes.outsideRuns.delete(runId);
      this.files.delete(runId);
    },
  };

  constructor(runs: string, logger: Logger, notifySupervised: (runId: string, message: string) => void) {
    const notify = (runId: string, message: string): void => {
      const outside = this.#pipes.outsideRuns.get(runId);
      if (outside) outside.noticed(message);
      else notifySupervised(runId, message);
    };
    this.#pipes = new PipeGuard(runs, logger, notify);
    this.files = new FileGuard(runs, logger, notify);
  }

  watch(supervisor: number | undefined): void {
    this.#pipes.watch(supervisor);
    this.files.watch(supervisor);
  }

  close(): void {
    this.#pipes.close();
    this.files.close();
  }
}
