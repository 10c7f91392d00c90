import { err, type Failure, ok, type Result } from "#core/base";
import { parseLevel } from "#cli/platform";
import { type MeshContext, type RunningProxy, systemMesh } from "#cli/mesh";
import { type Context, fail } from "#cli/shell";

/** Builds the context of a long-running mesh command, with the log settings from the command line. */
export function meshContext({ flags, env }: Context): Result<MeshContext> {
  const wanted = flags.text("log-level") ?? "info";
  const level = parseLevel(wanted);
  if (level === undefined)
    return err("invalid", `-log-level ${JSON.stringify(wanted)} is not one of trace, debug, info, warn, error`);
  return ok(systemMesh(env, { level, json: flags.bool("log-json") }));
}

/**
 * Runs a proxy until the first signal arrives or its service is deregistered. Then the proxy is deregistered, finishes
 * its open requests and exits. A second signal kills it at once.
 */
export async function runUntilSignal(
  context: Context,
  mesh: MeshContext,
  start: () => Promise<Result<RunningProxy>>,
): Promise<number> {
  const running: { proxy?: RunningProxy } = {};
  const stopped = firstSignal(() => running.proxy?.kill());
  const proxy = await start();
  if (!proxy.ok) return fail(context, "", proxy.failure);
  running.proxy = proxy.value;
  const reason = await Promise.race([stopped, proxy.value.gone.then(() => "the service was deregistered")]);
  return leave(context, mesh, proxy.value, reason);
}

async function leave(context: Context, mesh: MeshContext, proxy: RunningProxy, reason: string): Promise<number> {
  mesh.logger.log("info", "leaving", { reason });
  const left = await proxy.leave();
  if (left.ok) return 0;
  const { message }: Failure = left.failure;
  return fail(context, "", {
    ...left.failure,
    message: `the proxy has ended, but is still registered: ${message}`,
    hint: "callers ignore it after 30 s, and Consul removes it after ten more minutes",
  });
}

/** Resolves at the first signal. A second signal calls `kill` and exits the process immediately. */
function firstSignal(kill: () => void): Promise<string> {
  return new Promise((resolve) => {
    let isStopped = false;
    const stop = (name: string): void => {
      if (isStopped) {
        kill();
        process.exit(130);
      }
      isStopped = true;
      resolve(name);
    };
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(name, () => stop(name));
  });
}
