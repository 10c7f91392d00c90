import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** Providers that keep running between the commands of Terraform. */
export interface Providers {
  /** The entries for `TF_REATTACH_PROVIDERS`, with which Terraform uses these providers instead of installing any. */
  readonly addresses: object;
  stop(): void;
}

/**
 * Starts a real provider from a mirror. Terraform would otherwise hash and start it several times for each command,
 * which takes a third of its processor time.
 */
export async function startProvider(mirror: string, name: "random" | "tls", folder: string): Promise<Providers> {
  const files = readdirSync(mirror, { recursive: true, encoding: "utf8" });
  const program = files.find((path) => path.includes(`/terraform-provider-${name}_`));
  if (program === undefined) throw new Error(`${mirror} has no provider ${name}: .ci/components installs it`);
  const env = { TMPDIR: folder, TF_LOG_SDK: "off", TF_LOG_PROVIDER: "off" };
  const child = spawn(join(mirror, program), ["-debug"], { env, stdio: ["ignore", "pipe", "ignore"] });
  const stop = () => {
    process.off("exit", stop);
    child.kill("SIGKILL");
  };
  process.on("exit", stop);
  for await (const line of createInterface(child.stdout)) {
    const addresses = /TF_REATTACH_PROVIDERS='(.*)'/.exec(line)?.[1];
    if (addresses) return { addresses: JSON.parse(addresses), stop };
  }
  throw new Error(`the provider ${name} ended before it printed its address`);
}
