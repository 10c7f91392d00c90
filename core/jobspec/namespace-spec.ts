import type { Result } from "#core/base";
import {
  Namespace,
  NamespaceCapabilities,
  NamespaceConsulConfiguration,
  NamespaceNodePoolConfiguration,
  NamespaceVaultConfiguration,
} from "#core/model";
import { block, one, texts } from "./block.ts";
import { parseSpecFile } from "./spec-file.ts";

const CHOICE = "default allowed denied";

const namespaceFile = block(Namespace, "name description quota", {
  required: ["name"],
  blocks: {
    capabilities: block(
      NamespaceCapabilities,
      "enabled_task_drivers disabled_task_drivers enabled_network_modes disabled_network_modes",
    ),
    node_pool_config: one("nodePoolConfiguration", block(NamespaceNodePoolConfiguration, CHOICE)),
    vault: one("vaultConfiguration", block(NamespaceVaultConfiguration, CHOICE)),
    consul: one("consulConfiguration", block(NamespaceConsulConfiguration, CHOICE)),
    meta: texts("meta"),
    required_extra_claims: texts("requiredExtraClaims"),
    optional_extra_claims: texts("optionalExtraClaims"),
  },
});

export function parseNamespaceFile(text: string, file: string): Result<Namespace> {
  return parseSpecFile(Namespace, namespaceFile, text, file);
}
