import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** Describes what a stopped agent may have left in Consul and Vault, judging by the files in its state directory. */
export function leftoversIn(stateDirectory: string): string[] {
  const hasRecords = (name: string): boolean => {
    const folder = join(stateDirectory, name);
    return (
      existsSync(folder) &&
      readdirSync(folder, { recursive: true, encoding: "utf8" }).some((file) => /\.(?:json|grant)$/.test(file))
    );
  };
  return [
    ...(hasRecords("consul") ? ["services and tokens in Consul"] : []),
    ...(hasRecords("vault") ? ["tokens and leases in Vault"] : []),
  ];
}
