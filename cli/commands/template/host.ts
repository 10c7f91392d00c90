import { spawnSync } from "node:child_process";
import * as platform from "node:crypto";
import { networkInterfaces } from "node:os";
import { addressesOfInterfaces, cryptographyOf, type Host, type WorldData } from "#core/template";

const PLUGIN_LIMIT_MS = 30_000;

/**
 * Describes this machine to templates. The environment comes from the data file and, if `usesProcessEnv` is set, also
 * from this process.
 */
export function localHost(
  data: WorldData,
  env: Readonly<Record<string, string | undefined>>,
  usesProcessEnv: boolean,
  nowMs: number,
): Host {
  const own = Object.entries(usesProcessEnv ? env : {}).filter(
    (pair): pair is [string, string] => pair[1] !== undefined,
  );
  return {
    nowMs,
    random: {
      below: (bound) => platform.randomInt(bound),
      fraction: () => platform.randomInt(2 ** 47) / 2 ** 47,
      bytes: (length) => platform.randomBytes(length),
    },
    environment: new Map([...own, ...Object.entries(data.env ?? {})]),
    addresses: addressesOfInterfaces(networkInterfaces()),
    refusePath: () => undefined,
    refuseOwner: () => undefined,
    runPlugin: (command, args) => {
      const done = spawnSync(command, args, { timeout: PLUGIN_LIMIT_MS, encoding: "utf8" });
      const problem = done.error?.message ?? (done.status === 0 ? undefined : `exit status ${done.status}`);
      return { problem, stdout: done.stdout ?? "", stderr: done.stderr ?? "" };
    },
    cryptography: cryptographyOf(platform),
  };
}
