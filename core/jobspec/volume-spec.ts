/** Reads and checks the specification of a dynamic host volume. Its `constraint` blocks are those of job files. */
import { err, ok, type Result } from "#core/base";
import { Diagnostics, emptyScope, Evaluator, hasErrors, parseHcl1, renderDiagnostic } from "#core/hcl";
import { CSIVolume, hostAccessModes, HostVolume, HostVolumeCapability } from "#core/model";
import { storedForm } from "#core/schema";
import { block, type BlockSpec, type Draft, type Extras, list, type Report, texts } from "./block.ts";
import { csiVolumeFile, sizesOf } from "./csi-spec.ts";
import { decodeBlock } from "./decode.ts";
import { type Problems, quoted, when } from "./problems.ts";
import { constraint } from "./schema-placement.ts";
import { constraintProblems, patternLimitProblems } from "./validate-placement.ts";

/**
 * Volume names are restricted because plugins run as root and put the name into paths and commands. The optional
 * suffix, such as `[0]`, is for `per_alloc` volumes.
 */
const NAME = /^\w[\w.-]{0,127}(\[\d{1,9}\])?$/;
const PATH_LENGTH_MAX = 1024;
const CONSTRAINTS_MAX = 32;
const CAPABILITIES_MAX = 8;
const INVALID_TYPE = "Invalid volume type";

const sizeFields: ReadonlyMap<string, string> = new Map([
  ["capacity", "capacityBytes"],
  ["capacity_min", "requestedCapacityMinBytes"],
  ["capacity_max", "requestedCapacityMaxBytes"],
]);

const volumeFile = block(HostVolume, "id name namespace plugin_id node_id node_pool host_path", {
  extras: { type: "text", capacity: "text", capacity_min: "text", capacity_max: "text" },
  blocks: {
    capability: list("requestedCapabilities", block(HostVolumeCapability, "access_mode attachment_mode")),
    constraint: list("constraints", constraint),
    parameters: texts("parameters"),
  },
  finish: finishVolume,
});

function finishVolume(draft: Draft, extras: Extras, report: Report): Draft {
  if (extras["type"] !== "host") report(INVALID_TYPE, 'The file must contain type = "host" or type = "csi".', "type");
  return { ...draft, ...sizesOf(sizeFields, extras, report), type: extras["type"] };
}

export type VolumeFile =
  | { readonly type: "host"; readonly volume: HostVolume }
  | { readonly type: "csi"; readonly volume: CSIVolume };

/** Reads a volume file in HCL or its JSON form. */
export function parseVolumeFile(text: string, file: string): Result<VolumeFile> {
  const { body, source, diagnostics: syntax } = parseHcl1(text, file);
  if (hasErrors(syntax)) return err("invalid", syntax.map(renderDiagnostic).join("\n"));
  const span = { start: 0, end: 0 };
  const root = { type: "volume", typeSpan: span, labels: [], body, scope: emptyScope, span };
  const decode = (spec: BlockSpec) => {
    const diagnostics = new Diagnostics(source);
    return { diagnostics, draft: decodeBlock(spec, root, new Evaluator(source, { diagnostics }), []) };
  };
  const asHost = decode(volumeFile);
  const isCsi = asHost.draft["type"] === "csi";
  const { draft, diagnostics } = isCsi ? decode(csiVolumeFile) : asHost;
  // Without a type, the other errors would be about the arguments of a type that the user may not have meant.
  const wrongType = diagnostics.sorted().find(({ summary }) => summary === INVALID_TYPE);
  if (wrongType) return err("invalid", renderDiagnostic(wrongType));
  if (diagnostics.hasErrors) return err("invalid", diagnostics.sorted().map(renderDiagnostic).join("\n"));
  return ok(
    isCsi
      ? { type: "csi", volume: storedForm(CSIVolume, draft as never) }
      : { type: "host", volume: storedForm(HostVolume, draft as never) },
  );
}

export function volumeSpecFaults(volume: HostVolume): Problems {
  const { name, hostPath, constraints, requestedCapabilities: capabilities } = volume;
  if ((constraints ?? []).length > CONSTRAINTS_MAX) return [`a volume may have at most ${CONSTRAINTS_MAX} constraints`];
  if ((capabilities ?? []).length > CAPABILITIES_MAX)
    return [`a volume may have at most ${CAPABILITIES_MAX} capabilities`];
  const excess = patternLimitProblems(constraints ?? []);
  if (excess.length > 0) return excess;
  return [
    ...when(
      [name === "", "missing name"],
      [
        name !== "" && !NAME.test(name),
        `the name ${quoted(name)} must consist of at most 128 letters, digits, "_", "." and "-", and must not begin with "." or "-"`,
      ],
      [hostPath.length > PATH_LENGTH_MAX, `the host path is longer than ${PATH_LENGTH_MAX} characters`],
      [
        (constraints ?? []).some(({ operand }) => operand.startsWith("distinct_")),
        "distinct_hosts and distinct_property apply only to jobs",
      ],
    ),
    ...capacityFaults(volume),
    ...(capabilities ?? []).flatMap(capabilityFaults),
    ...constraintProblems(constraints),
  ];
}

function capacityFaults({
  capacityBytes,
  requestedCapacityMinBytes: min,
  requestedCapacityMaxBytes: max,
}: HostVolume): Problems {
  return when(
    [Math.min(capacityBytes, min, max) < 0, "a capacity cannot be negative"],
    [max > 0 && max < min, `capacity_max (${max}) must not be less than capacity_min (${min})`],
    [
      max > 0 && max < capacityBytes,
      `capacity_max (${max}) must not be less than the volume's capacity (${capacityBytes})`,
    ],
  );
}

function capabilityFaults({ accessMode, attachmentMode }: HostVolumeCapability): Problems {
  return when(
    [
      !hostAccessModes.includes(accessMode),
      `access mode ${quoted(accessMode)} is not one of ${hostAccessModes.join(", ")}`,
    ],
    [
      !["file-system", "block-device"].includes(attachmentMode),
      `attachment mode ${quoted(attachmentMode)} is neither file-system nor block-device`,
    ],
  );
}
