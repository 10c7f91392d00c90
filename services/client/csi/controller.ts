/** Translates the calls of the servers into those of a plugin's controller service. */
import { err, ok, type Result } from "#core/base";
import { type CSIControllerInfo, CSISnapshot, type CSITopology, CSIVolume } from "#core/model";
import type { CsiAnswer, CsiCall } from "#core/rpc";
import { empty } from "#core/schema";
import { Controller, type Snapshot } from "#csi/csi";
import { callPlugin, type Endpoint } from "./connection.ts";
import { capabilityOf, identityOf, sizeOf } from "./messages.ts";
import { secretsIn, shownMessage } from "./redaction.ts";

type Answer = Promise<Result<Partial<CsiAnswer>>>;
const { method } = Controller;

export async function callController(endpoint: Endpoint, info: CSIControllerInfo | null, call: CsiCall): Answer {
  const { operation, volume, claim, snapshot } = call;
  const { volumeId, secrets } = identityOf(volume);
  const hidden = secretsIn(volume);
  switch (operation) {
    case "create":
      return createVolume(endpoint, volume);
    case "validate":
      return validate(endpoint, volume);
    case "expand":
      return expand(endpoint, volume);
    case "delete":
      return mapped(
        await callPlugin(
          endpoint,
          method.deleteVolume,
          { volumeId, secrets },
          { hidden, tolerated: ["NOT_FOUND", {}] },
        ),
      );
    case "attach":
      return attach(endpoint, info, call);
    case "detach":
      return mapped(
        await callPlugin(
          endpoint,
          method.controllerUnpublishVolume,
          { volumeId, secrets, nodeId: claim.externalNodeId },
          { hidden },
        ),
      );
    case "list":
      return listVolumes(endpoint, call);
    case "create-snapshot": {
      const request = {
        sourceVolumeId: volumeId,
        secrets,
        name: snapshot.name,
        parameters: { ...snapshot.parameters },
      };
      return mapped(await callPlugin(endpoint, method.createSnapshot, request, { hidden }), (answer) => ({
        snapshots: snapshotsOf(endpoint, [answer]),
      }));
    }
    case "delete-snapshot":
      return mapped(
        await callPlugin(endpoint, method.deleteSnapshot, { snapshotId: snapshot.id, secrets }, { hidden }),
      );
    case "list-snapshots": {
      const request = { maxEntries: call.perPage, startingToken: call.nextToken, secrets };
      return mapped(
        await callPlugin(endpoint, method.listSnapshots, request, { hidden }),
        ({ entries, nextToken }) => ({ snapshots: snapshotsOf(endpoint, entries), nextToken }),
      );
    }
    default:
      return err("not_built", `this client does not know the CSI operation ${operation}`, {
        hint: "upgrade its agent",
      });
  }
}

function mapped<T>(
  answer: Result<T>,
  convert: (value: T) => Partial<CsiAnswer> = () => ({}),
): Result<Partial<CsiAnswer>> {
  return answer.ok ? ok(convert(answer.value)) : answer;
}

function capabilitiesOf(volume: CSIVolume): ReturnType<typeof capabilityOf>[] {
  return (volume.requestedCapabilities ?? []).map((each) => capabilityOf(volume, each));
}

function rangeOf({ requestedCapacityMin, requestedCapacityMax }: CSIVolume): {
  requiredBytes: bigint;
  limitBytes: bigint;
} {
  return { requiredBytes: BigInt(requestedCapacityMin), limitBytes: BigInt(requestedCapacityMax) };
}

async function createVolume(endpoint: Endpoint, volume: CSIVolume): Answer {
  const { name, secrets, snapshotId, cloneId, requestedTopologies: wanted } = volume;
  const topologies = (all: readonly CSITopology[] | null) =>
    (all ?? []).map(({ segments }) => ({ segments: { ...segments } }));
  const source =
    snapshotId === ""
      ? ({ case: "volume", value: { volumeId: cloneId } } as const)
      : ({ case: "snapshot", value: { snapshotId } } as const);
  const request = {
    name,
    volumeCapabilities: capabilitiesOf(volume),
    parameters: { ...volume.parameters },
    secrets: { ...secrets },
    ...(volume.requestedCapacityMin + volume.requestedCapacityMax > 0 && { capacityRange: rangeOf(volume) }),
    ...(snapshotId + cloneId !== "" && { volumeContentSource: { type: source } }),
    ...(wanted && {
      accessibilityRequirements: { requisite: topologies(wanted.required), preferred: topologies(wanted.preferred) },
    }),
  };
  const answer = await callPlugin(endpoint, method.createVolume, request, { hidden: secretsIn(volume) });
  if (!answer.ok) return answer;
  const made = answer.value.volume;
  if (!made?.volumeId) return err("invalid", `plugin ${endpoint.pluginId} has not given the volume an id`);
  const reach = made.accessibleTopology.map(({ segments }) => ({ segments }));
  return ok({
    volume: empty(CSIVolume, {
      externalId: made.volumeId,
      capacity: sizeOf(made.capacityBytes),
      context: made.volumeContext,
      topologies: reach,
    }),
  });
}

async function attach(endpoint: Endpoint, info: CSIControllerInfo | null, { volume, claim }: CsiCall): Answer {
  const { volumeId, secrets } = identityOf(volume);
  // Readers and a writer on one node share the attachment, so it is read-only only if the mode allows no writer.
  const readonly = claim.accessMode.endsWith("reader-only") && info?.supportsReadOnlyAttach === true;
  const request = {
    volumeId,
    secrets,
    readonly,
    nodeId: claim.externalNodeId,
    volumeCapability: capabilityOf(volume, claim),
    volumeContext: { ...volume.context },
  };
  return mapped(
    await callPlugin(endpoint, method.controllerPublishVolume, request, { hidden: secretsIn(volume) }),
    ({ publishContext }) => ({ publishContext }),
  );
}

async function validate(endpoint: Endpoint, volume: CSIVolume): Answer {
  const request = {
    ...identityOf(volume),
    volumeCapabilities: capabilitiesOf(volume),
    volumeContext: { ...volume.context },
    parameters: { ...volume.parameters },
  };
  const answer = await callPlugin(endpoint, method.validateVolumeCapabilities, request, {
    hidden: secretsIn(volume),
    tolerated: ["UNIMPLEMENTED", {}],
  });
  // Some plugins neither confirm nor object. Only an explanation counts as a refusal.
  if (!answer.ok || answer.value.confirmed || answer.value.message === "") return mapped(answer);
  const reason = shownMessage(answer.value.message, secretsIn(volume));
  return err("invalid", `plugin ${endpoint.pluginId} refuses the capabilities of the volume: ${reason}`, {
    hint: "change its `capability` blocks",
  });
}

async function expand(endpoint: Endpoint, volume: CSIVolume): Answer {
  const [volumeCapability] = capabilitiesOf(volume);
  const request = {
    ...identityOf(volume),
    capacityRange: rangeOf(volume),
    ...(volumeCapability && { volumeCapability }),
  };
  return mapped(
    await callPlugin(endpoint, method.controllerExpandVolume, request, { hidden: secretsIn(volume) }),
    (answer) => ({
      volume: empty(CSIVolume, { capacity: sizeOf(answer.capacityBytes) }),
      growsOnNodes: answer.nodeExpansionRequired,
    }),
  );
}

async function listVolumes(endpoint: Endpoint, { perPage, nextToken }: CsiCall): Answer {
  return mapped(
    await callPlugin(endpoint, method.listVolumes, { maxEntries: perPage, startingToken: nextToken }),
    (answer) => ({
      nextToken: answer.nextToken,
      volumes: answer.entries.map(({ volume, status }) => {
        const source = volume?.contentSource?.type;
        return {
          externalId: volume?.volumeId ?? "",
          capacityBytes: sizeOf(volume?.capacityBytes ?? 0n),
          volumeContext: volume?.volumeContext ?? null,
          cloneId: source?.case === "volume" ? source.value.volumeId : "",
          snapshotId: source?.case === "snapshot" ? source.value.snapshotId : "",
          publishedExternalNodeIds: status?.publishedNodeIds ?? null,
          isAbnormal: status?.volumeCondition?.abnormal ?? false,
          status: status?.volumeCondition?.message ?? "",
        };
      }),
    }),
  );
}

function snapshotsOf(
  { pluginId }: Endpoint,
  entries: readonly { readonly snapshot?: Snapshot | undefined }[],
): CSISnapshot[] {
  return entries
    .flatMap(({ snapshot }) => snapshot ?? [])
    .map(({ snapshotId: id, sourceVolumeId, sizeBytes, creationTime, readyToUse: isReady }) =>
      empty(CSISnapshot, {
        id,
        pluginId,
        isReady,
        externalSourceVolumeId: sourceVolumeId,
        sizeBytes: sizeOf(sizeBytes),
        createTime: sizeOf(creationTime?.seconds ?? 0n),
      }),
    );
}
