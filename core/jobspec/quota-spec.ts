import type { Result } from "#core/base";
import {
  NodePoolLimit,
  QuotaLimit,
  QuotaResources,
  QuotaSpec,
  QuotaStorageResources,
  RequestedDevice,
} from "#core/model";
import { parseBytes } from "#core/values";
import { block, type Draft, type Extras, list, type Report } from "./block.ts";
import { quoted } from "./problems.ts";
import { parseSpecFile } from "./spec-file.ts";

const AMOUNTS = "cpu cores memory=memoryMb memory_max=memoryMaxMb secrets=secretsMb";

const amountBlocks = {
  device: list("devices", block(RequestedDevice, "count", { label: "name", required: ["count"] })),
  storage: block(QuotaStorageResources, "", {
    extras: { variables: "text", host_volumes: "text" },
    finish: finishStorage,
  }),
};
const nodePool = block(NodePoolLimit, AMOUNTS, { label: { name: "name", field: "nodePool" }, blocks: amountBlocks });
const regionLimit = block(QuotaResources, AMOUNTS, {
  blocks: { ...amountBlocks, node_pool: list("nodePools", nodePool) },
});
const limit = block(QuotaLimit, "region variables_limit", {
  required: ["region"],
  blocks: { region_limit: regionLimit },
});
const quotaFile = block(QuotaSpec, "name description", {
  required: ["name"],
  blocks: { limit: list("limits", limit) },
});

export function parseQuotaFile(text: string, file: string): Result<QuotaSpec> {
  return parseSpecFile(QuotaSpec, quotaFile, text, file);
}

function finishStorage(_draft: Draft, extras: Extras, report: Report): Draft {
  const sizeMib = (name: string): number => {
    const text = extras[name];
    if (typeof text !== "string") return 0;
    if (/^-?\d+$/.test(text)) return Number(text);
    const bytes = /[a-z]/i.test(text) ? parseBytes(text) : undefined;
    if (bytes === undefined)
      report("Invalid size", `${quoted(text)} is neither a whole number of MiB nor a size such as "10 GiB".`, name);
    // Rounding down could turn a small limit into 0, which means unlimited.
    return Math.ceil((bytes ?? 0) / 2 ** 20);
  };
  return { variablesMb: sizeMib("variables"), hostVolumesMb: sizeMib("host_volumes") };
}
