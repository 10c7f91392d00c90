import { isTrialKey, trialMeta } from "#core/mesh";
import { type Allocation, connectRoleOf, type MeshEndpoint, type Service } from "#core/model";

interface EndpointFrom {
  readonly allocation: Allocation;
  readonly job?: { readonly version: number };
  readonly resolve: (text: string, owner: undefined) => string;
}

/**
 * Describes how the native mesh reaches a service of a group. `own` has the address of its sidecar or gateway. Returns
 * null if the service has neither.
 */
export function meshEndpointOf(
  service: Service,
  own: Pick<MeshEndpoint, "address" | "port" | "tags">,
  from: EndpointFrom,
): MeshEndpoint | null {
  const [{ connect }, kind] = [service, connectRoleOf(service)];
  if (!connect || kind === undefined || kind === "native") return null;
  const { allocation, resolve } = from;
  const isCanary = allocation.deploymentStatus?.canary === true;
  const written = { ...((isCanary ? service.canaryMeta : null) ?? service.meta), ...connect.sidecarService?.meta };
  const meta = Object.entries(written).map(
    ([key, value]) => [resolve(key, undefined), resolve(value, undefined)] as const,
  );
  const tags = connect.sidecarService?.tags ?? [];
  return {
    kind,
    address: own.address,
    port: own.port,
    tags: tags.length > 0 ? tags.map((tag) => resolve(tag, undefined)) : own.tags,
    meta: {
      // Callers follow every deployment that these marks name, at the cost of their own namespace.
      ...Object.fromEntries(meta.filter(([key]) => !isTrialKey(key))),
      drover_job: allocation.jobId,
      drover_job_version: String(from.job?.version ?? 0),
      drover_canary: String(isCanary),
      ...trialMeta(allocation, service.name),
    },
    weight: service.weights?.passing ?? 1,
    wan: kind === "mesh" ? resolve(service.taggedAddresses?.["wan"] ?? "", undefined) : "",
  };
}
