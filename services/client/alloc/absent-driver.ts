import { err } from "#core/base";
import { type Driver, startFailed, undetected } from "#client/driver/contract";

/**
 * Stands in for a driver that an earlier agent had and this one lacks. Its tasks count as lost, and fail their validation
 * when they are started again.
 */
export function absentDriver(name: string): Driver {
  const reason = `driver "${name}" is no longer available on this node`;
  const missing = () => Promise.resolve(err("not_found", reason));
  return {
    name,
    capabilities: { filesystem: "none", canMount: false },
    defaultKillSignal: "SIGTERM",
    fingerprint: () => Promise.resolve(undetected(reason)),
    start: () => Promise.resolve(startFailed(reason, false)),
    recover: missing,
    signal: missing,
    usage: missing,
    release: () => Promise.resolve(),
    forgetOthers: () => Promise.resolve(),
  };
}
