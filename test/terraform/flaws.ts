import type { Root } from "./workspace.ts";

type Edit = readonly [path: string, pattern: RegExp, replacement: string];

/** The pool of one client that `breakModules` adds. Only a new machine gets the flawed user data and disks. */
export const FLAWED_POOL = "flawed";

const sharedEdits: readonly Edit[] = [
  ["main.tf", /client_pools += \{/, `$& ${FLAWED_POOL} = { count = 1 },`],
  ["../../modules/region/firewall.tf", /(gossip-udp .*cidrs = )local.server_cidrs/, '$1["0.0.0.0/0"]'],
  ["../../modules/region/files/agent.hcl.tftpl", /node_pool/, "node_poll"],
  ["../../modules/region/user-data.tf", /runcmd += \[/, "$&base64gzip(nonsensitive(var.trust.gossip_key)), "],
  ["main.tf", /$/, 'output "key" { value = base64encode(nonsensitive(module.trust.trust.ca_key_pem)) }\n'],
  ["main.tf", /$/, 'output "bare_token" { value = nonsensitive(module.bootstrap.token) }\n'],
];

/** The edits that leave a disk unencrypted in the module of each cloud. Google Cloud has no such setting. */
export const flawsByCloud = new Map<string, readonly Edit[]>([
  ["aws", [["main.tf", /encrypted += true/, ""]]],
  ["azure", [["main.tf", /os_disk \{/, '$&\ndiff_disk_settings { option = "Local" }']]],
  ["digitalocean", [["main.tf", /volume_ids += /, `$&each.value.pool == "${FLAWED_POOL}" ? [] : `]]],
  ["gcp", []],
]);

/** Adds a flaw for each check to the copy of an example and its modules. */
export function breakModules(example: Root, cloud: string, edits: readonly Edit[]): void {
  for (const edit of sharedEdits) example.edit(...edit);
  for (const [path, ...change] of edits) example.edit(`../../modules/${cloud}/${path}`, ...change);
}
