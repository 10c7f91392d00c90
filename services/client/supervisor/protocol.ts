import { err, type FailureCode, ok, type Result } from "#core/base";
import type { ProcessIdentity } from "#client/process";

/**
 * The protocol between agent and supervisor on a Unix socket. Each frame consists of a big-endian 32-bit length and
 * JSON of that length. If the supervisor belongs to another release, the agent replaces it as soon as it has no runs.
 * If its protocol is too old, the agent replaces it at once, and the new supervisor takes over the runs. Version 1 did
 * not support containers.
 */
export const PROTOCOL_VERSION = 2;
export const PROTOCOL_OLDEST = 2;

export const FRAME_BYTES_MAX = 8 * 1024 * 1024;

/** The log files for an output stream of a run. */
export interface OutputRules {
  readonly directory: string;
  readonly prefix: string;
  readonly maxFiles: number;
  readonly maxFileSizeBytes: number;
}

/** The user and the network in which a run was started. The supervisor only keeps them for the next agent. */
export interface RunAccess {
  /** The user as the job names it. It is empty for the agent's own user. */
  readonly user: string;
  /** Undefined if the run uses the network of the node. */
  readonly namespacePath?: string | undefined;
}

export interface RunRequest {
  /**
   * The unique id of the run. Requests with the same id start only one process. It contains at most 64 characters of
   * `[A-Za-z0-9_-]`.
   */
  readonly runId: string;
  /** An absolute path. */
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** If this is null, the output is discarded. The same applies to `stderr`. */
  readonly stdout: OutputRules | null;
  readonly stderr: OutputRules | null;
  /** The processor cores that the command must run on. Without any, it may run on all of them. */
  readonly cores?: readonly number[];
  /** The control group of the run. It is removed with all its processes when the task ends. */
  readonly cgroup?: string | undefined;
  /**
   * Runs a container. `command` is then runc, and `spec` is an OCI configuration that names `cgroup` and starts the task
   * through `CONTAINER_INIT`. The folder `bundle` exists as long as the container.
   */
  readonly container?: { readonly bundle: string; readonly spec: object } | undefined;
  readonly access?: RunAccess | undefined;
}

/**
 * The result of a run. `unknownCause` is set if nobody observed its end. `signal` is set only if the signal was sent
 * through the supervisor.
 */
export interface RunExit {
  readonly code: number;
  readonly signal: number;
  readonly unknownCause?: string | undefined;
  /** Whether the machine was restarted while the task ran. */
  readonly isReboot?: boolean | undefined;
  readonly oomKilled?: boolean;
}

export interface RunStatus {
  readonly runId: string;
  readonly pid: number;
  readonly exit?: RunExit | undefined;
  readonly cgroup?: string | undefined;
  readonly bundle?: string | undefined;
  /** The shell around the task. Supervisors that an older agent has started send neither this nor `access`. */
  readonly shell?: ProcessIdentity | null;
  /** The child of the shell. Older supervisors do not send it either. */
  readonly task?: ProcessIdentity | undefined;
  readonly access?: RunAccess | undefined;
}

export type Request =
  | { readonly op: "hello"; readonly protocol: number }
  | { readonly op: "start"; readonly run: RunRequest }
  | { readonly op: "signal"; readonly runId: string; readonly signal: number }
  | { readonly op: "list" }
  /** The end of the run has been recorded elsewhere, so the supervisor may forget the run. */
  | { readonly op: "release"; readonly runId: string }
  /** Asks the supervisor to exit if it has no runs. */
  | { readonly op: "leave" };

export type RequestFrame = Request & { readonly id: number };

export type Event =
  | { readonly event: "exited"; readonly status: RunStatus }
  | { readonly event: "output-lost"; readonly runId: string; readonly bytes: number; readonly cause: string };

export type Answer =
  | { readonly id: number; readonly ok: true; readonly value: unknown }
  /** Supervisors that an older agent has started do not send the code. */
  | { readonly id: number; readonly ok: false; readonly message: string; readonly code?: FailureCode };

export interface Hello {
  readonly protocol: number;
  readonly version: string;
  readonly pid: number;
  readonly runs: number;
}

export function encodeFrame(message: RequestFrame | Answer | Event | Invitation): Buffer {
  const body = Buffer.from(JSON.stringify(message), "utf8");
  const frame = Buffer.allocUnsafe(4 + body.length);
  frame.writeUInt32BE(body.length, 0);
  body.copy(frame, 4);
  return frame;
}

/** Divides a stream of bytes into messages. A frame that is too long or is not JSON is a failure. */
export class FrameReader {
  #parts: Buffer = Buffer.alloc(0);

  push(chunk: Buffer): Result<readonly unknown[]> {
    this.#parts = this.#parts.length === 0 ? chunk : Buffer.concat([this.#parts, chunk]);
    const messages: unknown[] = [];
    while (this.#parts.length >= 4) {
      const length = this.#parts.readUInt32BE(0);
      if (length > FRAME_BYTES_MAX)
        return err("too_large", `a frame has ${length} bytes, and at most ${FRAME_BYTES_MAX} are allowed`);
      if (this.#parts.length < 4 + length) break;
      const message = parse(this.#parts.subarray(4, 4 + length));
      if (!message.ok) return message;
      messages.push(message.value);
      this.#parts = this.#parts.subarray(4 + length);
    }
    return ok(messages);
  }
}

function parse(body: Buffer): Result<unknown> {
  try {
    return ok(JSON.parse(body.toString("utf8")) as unknown);
  } catch (cause) {
    return err("corrupt", "a frame is not JSON", { cause: cause as Error });
  }
}

/** The file descriptor that connects a supervisor to the agent that has started it. It needs no file on any disk. */
export const INHERITED_CONNECTION = 3;

/** A supervisor that cannot create its socket sends this on the inherited connection, and then awaits the greeting there. */
interface Invitation {
  readonly event: "invitation";
}
