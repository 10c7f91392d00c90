import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Result } from "#core/base";
import type { LogTarget } from "#client/driver/contract";
import type { ProcessIdentity } from "#client/process";
import { createMissingFolder, readChecked, writeChecked } from "#client/state";
import type { Endpoint } from "./endpoint.ts";

const VERSIONS = { current: 1, oldest: 1 };

/** Says that the output with the time stamp `second` begins at `positionBytes` in the task's log. */
export interface LogMark {
  readonly second: number;
  readonly positionBytes: number;
}

/** With this record, the next agent can take over a container. It is written before the container starts. */
export interface RunRecord {
  readonly containerId: string;
  readonly boot: string;
  readonly logs: LogTarget;
  readonly hasTerminal: boolean;
  readonly ports: Readonly<Record<string, number>>;
  readonly prefersIpv6: boolean;
  readonly ip?: string | undefined;
  readonly process?: ProcessIdentity | undefined;
  /** Whether somebody else has stopped the container. The daemon forgets that when it restarts. */
  readonly isStopped?: boolean;
  readonly stdout?: LogMark;
  readonly stderr?: LogMark;
}

interface Kinds {
  readonly run: RunRecord;
  /** Exists as long as an allocation needs its pause container. */
  readonly network: true;
  /** The reference by which this node has fetched an image. */
  readonly image: string;
  /** The daemon of a node, for commands that stop its containers while no agent runs. */
  readonly node: Endpoint;
}

/** The state of a driver, in one file `KIND.ID` per record. */
export class Records {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  ids(kind: keyof Kinds): string[] {
    const names = readdirSync(this.#directory).filter((name) => name.startsWith(`${kind}.`) && !name.endsWith(".new"));
    return names.map((name) => name.slice(kind.length + 1));
  }

  /**
   * Reads a record. A damaged file counts as missing. That is safe, because only a power failure damages a file, and no
   * container survives a power failure.
   */
  read<K extends keyof Kinds>(kind: K, id: string): Kinds[K] | undefined {
    const read = readChecked(this.#path(kind, id), VERSIONS);
    return read.ok ? (read.value?.body as Kinds[K] | undefined) : undefined;
  }

  write<K extends keyof Kinds>(kind: K, id: string, body: Kinds[K]): Result<void> {
    createMissingFolder(this.#directory);
    return writeChecked(this.#path(kind, id), VERSIONS.current, body);
  }

  remove(kind: keyof Kinds, id: string): void {
    rmSync(this.#path(kind, id), { force: true });
  }

  #path(kind: keyof Kinds, id: string): string {
    return join(this.#directory, `${kind}.${id}`);
  }
}
