import type Docker from "dockerode";
import { err, type Result } from "#core/base";
import type { Daemon } from "./daemon.ts";

const INTERRUPTIONS_MAX = 3;

type Seen = Result<Docker.ContainerInspectInfo>;

export function isUnstarted({ State: state }: Docker.ContainerInspectInfo): boolean {
  return ["created", "configured", "initialized"].includes(state.Status);
}

/** Whether a request got no answer, so that it may or may not have taken effect. */
export function isUnanswered(result: Result<unknown>): boolean {
  return !result.ok && result.failure.code === "unavailable";
}

export async function startOnce(daemon: Daemon, id: string, signal: AbortSignal): Promise<Seen> {
  const started = await daemon.start(id);
  return isUnanswered(started) ? finishStart(daemon, id, signal) : started;
}

/**
 * Completes a start whose answer was lost. It inspects the container first, because starting an exited container would
 * run it again.
 */
export async function finishStart(daemon: Daemon, id: string, signal: AbortSignal): Promise<Seen> {
  for (let attempt = 0; attempt < INTERRUPTIONS_MAX && (await daemon.comesBack(signal)); attempt++) {
    const seen = await daemon.inspect(id);
    const started = seen.ok && isUnstarted(seen.value) ? await daemon.start(id) : seen;
    if (!isUnanswered(started)) return started;
  }
  return err("unavailable", "failed to start the container: the daemon has stopped answering; see the daemon's log");
}
