/** Everything that needs gRPC and the messages of CSI. It is loaded only when a plugin runs on the node. */
import type { Result } from "#core/base";
import type { CsiClaim, CsiGrant, CSIVolume } from "#core/model";
import { Node as NodeService } from "#csi/csi";
import { callPlugin, type Endpoint } from "./connection.ts";
import { capabilityOf, identityOf } from "./messages.ts";
import { secretsIn } from "./redaction.ts";

export { callController } from "./controller.ts";
export { fingerprint, probe } from "./fingerprint.ts";

const { method } = NodeService;

/** The paths of a mount as the plugin sees them. `stagingTargetPath` is empty if the plugin does not stage volumes. */
export interface PluginPaths {
  readonly stagingTargetPath: string;
  readonly targetPath: string;
}

export type Granted = Omit<CsiGrant, "volume" | "claim"> & { readonly volume: CSIVolume; readonly claim: CsiClaim };

export async function stageAndPublish(
  endpoint: Endpoint,
  { volume, claim, publishContext }: Granted,
  { stagingTargetPath, targetPath }: PluginPaths,
): Promise<Result<unknown>> {
  const request = {
    ...identityOf(volume),
    stagingTargetPath,
    publishContext: { ...publishContext },
    volumeContext: { ...volume.context },
    volumeCapability: capabilityOf(volume, claim),
  };
  const options = { hidden: secretsIn(volume) };
  const staged =
    stagingTargetPath === "" ? undefined : await callPlugin(endpoint, method.nodeStageVolume, request, options);
  if (staged?.ok === false) return staged;
  return callPlugin(endpoint, method.nodePublishVolume, { ...request, targetPath, readonly: claim.readOnly }, options);
}

export function grow(
  endpoint: Endpoint,
  volume: CSIVolume,
  claim: CsiClaim,
  { stagingTargetPath, targetPath }: PluginPaths,
): Promise<Result<unknown>> {
  const request = {
    ...identityOf(volume),
    stagingTargetPath,
    volumePath: targetPath,
    capacityRange: { requiredBytes: BigInt(volume.capacity) },
    volumeCapability: capabilityOf(volume, claim),
  };
  return callPlugin(endpoint, method.nodeExpandVolume, request, { hidden: secretsIn(volume) });
}

export function unpublish(endpoint: Endpoint, volumeId: string, { targetPath }: PluginPaths): Promise<Result<unknown>> {
  return callPlugin(endpoint, method.nodeUnpublishVolume, { volumeId, targetPath }, { tolerated: ["NOT_FOUND", {}] });
}

export function unstage(
  endpoint: Endpoint,
  volumeId: string,
  { stagingTargetPath }: PluginPaths,
): Promise<Result<unknown>> {
  return callPlugin(
    endpoint,
    method.nodeUnstageVolume,
    { volumeId, stagingTargetPath },
    { tolerated: ["NOT_FOUND", {}] },
  );
}
