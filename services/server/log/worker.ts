import { parentPort, workerData } from "node:worker_threads";
import { assert, compiledMemory } from "#core/base";
import { type LogBatch, LogWriter, type Recovery } from "#core/log";
import { decodeCommand } from "./command.ts";
import { RealDisk } from "./real-disk.ts";
import { Ring } from "./ring.ts";
import { Room } from "./room.ts";

/** The data with which the worker starts. */
export interface WorkerStart {
  readonly folder: string;
  readonly segmentBytes: number;
  readonly identity: { readonly clusterId: string; readonly serverId: string; readonly incarnation: number };
  readonly recovery: Recovery;
  readonly shared: SharedArrayBuffer;
}

/** A report from the worker. An exception in the worker makes the process stop; see mod.ts. */
export type WorkerReport =
  | { readonly type: "ready" }
  /** The worker has finished this many further commands. A plain number is much cheaper to send than an object. */
  | number
  /** The disk has no room for the file of the next segment, or has room again. */
  | { readonly type: "low-space"; readonly isLow: boolean };

/**
 * The last command of a group may exceed this by 1 MiB. Records are up to three times as large as packed entries, so a
 * group stays within the 16 MiB that the log accepts.
 */
const GROUP_BYTES_MAX = 4 * 1024 * 1024;
/** The interval at which a full disk is checked again. */
const RETRY_MS = 500;

assert(parentPort !== null, "worker.js runs as a worker thread");
const port = parentPort;
const start = workerData as WorkerStart;

function report(message: WorkerReport): void {
  port.postMessage(message);
}

/** The commands that are carried out together, with one write and one sync. */
interface Group {
  readonly batches: LogBatch[];
  releaseBefore: number;
  isClosing: boolean;
}

function groupOf(messages: readonly Uint8Array[]): Group {
  const group: Group = { batches: [], releaseBefore: 0, isClosing: false };
  for (const message of messages) {
    const command = decodeCommand(message);
    if (command.type === "append") group.batches.push(command.batch);
    else if (command.type === "release") group.releaseBefore = Math.max(group.releaseBefore, command.before);
    else group.isClosing = true;
  }
  return group;
}

function run(): void {
  const disk = new RealDisk(start.folder);
  const ring = new Ring(start.shared);
  const writer = new LogWriter(disk, { ...start, memory: compiledMemory }, start.recovery, Date.now());
  const lowSpace = (isLow: boolean): void => report({ type: "low-space", isLow });
  const room = new Room(disk, () => disk.freeBytes(), writer, start.segmentBytes, lowSpace);
  room.prepare();
  report({ type: "ready" });
  for (;;) {
    const seen = ring.signal;
    const { messages, head } = ring.peek(GROUP_BYTES_MAX);
    if (messages.length === 0) {
      writer.mark();
      writer.note();
      room.prepare();
      ring.wait(seen, room.isLow ? RETRY_MS : undefined);
      continue;
    }
    const { batches, releaseBefore, isClosing } = groupOf(messages);
    // A group without batches runs even on a full disk. It writes nothing, and releasing old entries may make room.
    if (batches.length > 0 && !room.admits(batches)) {
      ring.wait(seen, RETRY_MS);
      continue;
    }
    if (batches.length > 0) writer.write(batches, Date.now());
    ring.consume(head);
    if (batches.length > 0) writer.sync();
    report(messages.length);
    if (releaseBefore > 0) writer.release(releaseBefore);
    if (isClosing) break;
  }
  writer.mark();
  writer.note();
  disk.close();
}

run();
