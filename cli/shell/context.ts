import type { WebSocket } from "ws";
import type { ApiClient, ApiResponse } from "#core/api";
import { type Failure, product, type Result } from "#core/base";
import type { Flags } from "./flags.ts";
import type { RequestExtras } from "./http-transport.ts";
import { nameRegion } from "./name-region.ts";

/** The input and output of a command. */
export interface Io {
  out(text: string | Uint8Array): void;
  err(text: string): void;
  /** Reads the whole standard input. */
  readAll(): Promise<string>;
  readonly isTerminal: boolean;
}

/** Sends a request and passes on the body of the response while it arrives. */
export type StreamCall = (
  path: string,
  signal: AbortSignal,
  onChunk: (bytes: Uint8Array) => void,
) => Promise<Result<ApiResponse>>;

/** Everything that a command can use. */
export interface Context {
  readonly program: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly flags: Flags;
  readonly io: Io;
  readonly api: ApiClient;
  readonly stream: StreamCall;
  /** Opens a WebSocket. It is paused, so that the caller can add its listeners first. */
  readonly openSocket: (path: string) => Promise<Result<WebSocket>>;
  /** Sends any request. The command `operator api` needs this. */
  readonly send: (
    method: string,
    path: string,
    body: string | undefined,
    extras?: RequestExtras,
  ) => Promise<Result<ApiResponse>>;
  readonly address: string;
  readonly namespace: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly nowMs: () => number;
  readonly sleep: (delayMs: number) => Promise<void>;
  /** Aborts at the first Ctrl-C. */
  readonly signal: AbortSignal;
}

/**
 * Prints a failure to the error stream and returns the exit code. A hint follows on a line of its own. If the program
 * runs under the name `nomad`, the hint is left out, because scripts may rely on Nomad's exact output.
 */
export function fail(context: Context, prefix: string, reason: Failure): number {
  context.io.err(`${prefix}${reason.message}\n`);
  if (reason.hint !== undefined && reason.hint !== "") hint(context, reason.hint);
  return 1;
}

/**
 * Prints advice to the error stream. If the program runs under the name `nomad`, it prints nothing, because scripts may
 * rely on Nomad's exact output.
 */
export function hint({ program, io, api }: Context, text: string): void {
  if (program !== product.compatibleName) io.err(`hint: ${nameRegion(text, api.region)}\n`);
}

/** Reports that the command was called incorrectly, and returns the exit code. */
export function failUsage(context: Context, message: string): number {
  context.io.err(`${message}\nFor additional help try '${context.program} ${context.command} -help'\n`);
  const isLate = context.args.some((argument) => argument.startsWith("-") && argument !== "-");
  if (isLate) hint(context, "write options before the other arguments");
  return 1;
}

/**
 * Prints a link to a page of the web UI to the error stream, as Nomad does, unless hints are turned off. The link is
 * printed only if the program runs under the name `nomad`. Otherwise, `drover ui` opens these pages on request.
 */
export async function uiHint(context: Context, what: string, path: string, end = ""): Promise<void> {
  if (context.program !== product.compatibleName) return;
  const setting = context.env["DROVER_CLI_SHOW_HINTS"] ?? context.env["NOMAD_CLI_SHOW_HINTS"];
  if (setting === "0" || setting === "false") return;
  // Nomad prints the hint only for callers who may read the configuration of the agent.
  if (!(await context.api.call("agent.self")).ok) return;
  context.io.err(`\n\n==> ${what} in the Web UI: ${context.address}/ui/${path}\n${end}`);
}

/** Says whether output should have colours. The options take precedence over the environment and the terminal. */
export function wantsColour({ flags, io, env }: Context): boolean {
  if (flags.bool("no-color")) return false;
  if (flags.bool("force-color")) return true;
  return io.isTerminal && !["NO_COLOR", "DROVER_CLI_NO_COLOR", "NOMAD_CLI_NO_COLOR"].some((name) => env[name]);
}
