import { orThrow } from "#core/base";
import { Job } from "#core/model";
import { type ByteReader, type ByteWriter, readBinary, writeBinary } from "#core/wire";
import { corrupt } from "./snapshot-blocks.ts";

type TaskGroups = NonNullable<Job["taskGroups"]>;

/**
 * Writes jobs for a snapshot. All jobs that were launched from the same parent share its groups, which are the largest
 * part of a job. The groups are written only once, and later jobs refer to them by a number.
 */
export class JobRowWriter {
  readonly #numbers = new Map<TaskGroups, number>();

  write(writer: ByteWriter, job: Job): void {
    const { taskGroups } = job;
    const known = taskGroups === null ? undefined : this.#numbers.get(taskGroups);
    if (taskGroups !== null && known === undefined) this.#numbers.set(taskGroups, this.#numbers.size + 1);
    writer.uint(known ?? 0);
    writer.nested((content) => writeBinary(content, Job, known === undefined ? job : { ...job, taskGroups: null }));
  }
}

/**
 * Reads what `JobRowWriter` has written. The jobs share their groups again, so they need no more memory than before.
 */
export class JobRowReader {
  readonly #known: TaskGroups[] = [];

  read(reader: ByteReader): Job {
    const number = reader.uint();
    const job = orThrow(readBinary(Job, reader.part()));
    if (number === 0) {
      if (job.taskGroups !== null) this.#known.push(job.taskGroups);
      return job;
    }
    const taskGroups = this.#known[number - 1];
    if (taskGroups === undefined) throw corrupt(`job ${JSON.stringify(job.id)} refers to groups that are not there`);
    return { ...job, taskGroups };
  }
}
