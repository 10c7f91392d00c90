import { ok, type Result } from "#core/base";
import { configDecoder } from "#core/plugins";
import type { DriverCapabilities, DriverFingerprint } from "#client/driver/contract";
import {
  Driver,
  type FingerprintResponse,
  DriverCapabilities_FSIsolation as Isolation,
  FingerprintResponse_HealthState as Health,
  DriverCapabilities_MountConfigs as Mounts,
  NetworkIsolationSpec_NetworkIsolationMode as NetworkMode,
} from "#plugin-protocol/driver";
import { attributeText, mapAttributes } from "./attributes.ts";
import { type Channel, clipped } from "./channel.ts";
import { schemaText } from "./plugin.ts";

/** Says what a plugin driver can do. It is stored, because its tasks need it even while the plugin does not start. */
export interface DriverDescription {
  readonly capabilities: DriverCapabilities;
  readonly taskSchema: string;
  readonly canSignal: boolean;
  readonly canExec: boolean;
  readonly canJoinNetwork: boolean;
  readonly createsNetwork: boolean;
  readonly keepsOwnLogs: boolean;
}

const filesystems = new Map<Isolation | undefined, Omit<DriverCapabilities, "canMount">>([
  [Isolation.CHROOT, { filesystem: "chroot", defaultUser: "nobody" }],
  [Isolation.IMAGE, { filesystem: "image" }],
]);

export async function describeDriver(
  name: string,
  channel: Channel,
  signal: AbortSignal,
): Promise<Result<DriverDescription>> {
  const schema = await channel.call(Driver.method.taskConfigSchema, {}, { signal });
  if (!schema.ok) return schema;
  const taskSchema = schemaText(schema.value.spec);
  const decoder = configDecoder(name, taskSchema);
  if (!decoder.ok) return decoder;
  const answer = await channel.call(Driver.method.capabilities, {}, { signal });
  if (!answer.ok) return answer;
  const reported = answer.value.capabilities;
  const canMount = reported?.mountConfigs !== Mounts.NO_MOUNTS;
  return ok({
    capabilities: { filesystem: "none", ...filesystems.get(reported?.fsIsolation), canMount },
    taskSchema,
    canSignal: reported?.sendSignals === true,
    canExec: reported?.exec === true,
    canJoinNetwork: reported?.networkIsolationModes.includes(NetworkMode.GROUP) === true,
    createsNetwork: reported?.mustCreateNetwork === true,
    keepsOwnLogs: reported?.disableLogCollection === true,
  });
}

export function fingerprintOf(driver: string, reported: FingerprintResponse): DriverFingerprint {
  const { health, healthDescription, attributes, err: problem } = reported;
  const detected = health !== Health.UNDETECTED;
  return {
    detected,
    healthy: health === Health.HEALTHY && problem === "",
    description: clipped(problem || healthDescription),
    attributes: { ...(detected && { [`driver.${driver}`]: "1" }), ...mapAttributes(attributes, attributeText) },
  };
}
