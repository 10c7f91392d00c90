import { createHash } from "node:crypto";
import { ok, type Result } from "#core/base";
import { Queues } from "#client/waiting";
import type { CniRequest } from "./cni.ts";
import { runLocked } from "./programs.ts";

const CHAIN_NAME_LENGTH = 28;

export interface Rule {
  readonly program: "iptables" | "ip6tables";
  readonly position: "--append" | "--insert";
  /** The chain and the rule, as words that are separated by spaces. */
  readonly text: string;
}

const additions = new Queues();

/**
 * Adds a rule unless it exists. The result of the check is not cached, because a reload of the firewall removes all
 * rules.
 */
export function ensureRule(folder: string, { program, position, text }: Rule): Promise<Result<unknown>> {
  const run = (action: string) => runLocked(folder, [program, "--wait", action, ...text.split(" ")]);
  return additions.run(text, async () => ((await run("--check")).ok ? ok(undefined) : run(position)));
}

/**
 * Removes the chain that the option `ipMasq` has created for an allocation. The plugins leave it behind if the interface has
 * already gone, because they read the address from the interface.
 */
export async function removeMasquerade({ network, allocId, folder }: CniRequest): Promise<Result<void>> {
  if (!network.plugins.some((plugin) => plugin["ipMasq"] === true)) return ok(undefined);
  const digest = createHash("sha512").update(`${network.name}${allocId}`).digest("hex");
  const chain = `CNI-${digest}`.slice(0, CHAIN_NAME_LENGTH);
  for (const program of ["iptables", "ip6tables"]) {
    const removed = await removeChain(folder, program, chain);
    if (!removed.ok) return removed;
  }
  return ok(undefined);
}

async function removeChain(folder: string, program: string, chain: string): Promise<Result<unknown>> {
  const list = (name: string) => runLocked(folder, [program, "--wait", "-t", "nat", "-S", name]);
  if (!(await list(chain)).ok) return ok(undefined);
  const rules = await list("POSTROUTING");
  if (!rules.ok) return rules;
  const jumps = rules.value.split("\n").filter((rule) => rule.endsWith(`-j ${chain}`));
  const lines = ["*nat", ...jumps.map((rule) => rule.replace(/^-A/, "-D")), `-F ${chain}`, `-X ${chain}`, "COMMIT", ""];
  return runLocked(folder, [`${program}-restore`, "--wait", "--noflush"], { stdin: lines.join("\n") });
}
