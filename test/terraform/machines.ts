import { mkdtempSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parse } from "yaml";
import { drover } from "#test/support";
import { blocks, machinesOf, type Resource, type State, textsIn, userDataOf, type Values } from "./state.ts";

/** Whether the data of a machine is encrypted at rest, by the type of the machine. */
const encryption = new Map<string, (machine: Values) => boolean>([
  ["aws_instance", hasEncryptedAwsDisks],
  // Google Cloud has no setting that turns encryption off.
  ["google_compute_instance", () => true],
  // Azure encrypts all managed disks, but an ephemeral disk is not a managed one.
  ["azurerm_linux_virtual_machine", (machine) => blocks(blocks(machine.os_disk)[0]?.diff_disk_settings).length === 0],
  // DigitalOcean encrypts only volumes, on which the module keeps data and secrets.
  ["digitalocean_droplet", (droplet) => textsIn(droplet.volume_ids).length > 0],
]);

function hasEncryptedAwsDisks(machine: Values): boolean {
  const roots = blocks(machine.root_block_device);
  return roots.length > 0 && [...roots, ...blocks(machine.ebs_block_device)].every((disk) => disk.encrypted === true);
}

/** Returns the names of the machines and the separate disks that are not encrypted. */
export function unencrypted(state: State): string[] {
  const machines = machinesOf(state).filter(({ type, values }) => !encryption.get(type)?.(values));
  const disks = state.resources.filter(({ type, values }) => type === "aws_ebs_volume" && values.encrypted !== true);
  return [...machines, ...disks].map(({ key }) => key);
}

/**
 * Returns the errors and warnings of `drover config validate`. It checks the first machine of each pool and the first
 * server of each region, because the others differ only in names and addresses.
 */
export async function configurationProblems(state: State, folder: string): Promise<string[]> {
  const firsts = machinesOf(state).filter(({ key }) => key.endsWith("-1"));
  const answers = await Promise.all(firsts.map((machine) => validate(machine, folder)));
  // The machines get their certificates when they start, so this machine lacks them.
  const lackOfCertificate =
    /WARNING: The agent would not start on this machine: cannot use the certificate .*ENOENT.*\n/;
  return answers.filter((answer) => !/^\S+: Configuration is valid!\n$/.test(answer.replace(lackOfCertificate, "")));
}

async function validate(machine: Resource, parent: string): Promise<string> {
  const folder = mkdtempSync(join(parent, "agent-"));
  const { write_files } = parse(userDataOf(machine) as string) as { write_files: { path: string; content: string }[] };
  const files = write_files.filter(({ path }) => /^\/etc\/drover\/[^/]+\.hcl$/.test(path));
  for (const { path, content } of files) writeFileSync(join(folder, basename(path)), content);
  return `${machine.key}: ${(await drover(["config", "validate", "."], folder)).out}`;
}
