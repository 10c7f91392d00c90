import { existsSync } from "node:fs";
import { join } from "node:path";

/** The folder in which `.ci/components` installs the real programs that tests use. */
const home = process.env["DROVER_COMPONENTS"] ?? "/opt/drover-components";

type ComponentName =
  | "ansible-playbook"
  | "bao"
  | "chromium"
  | "consul"
  | "envoy"
  | "go"
  | "minio"
  | "packer"
  | "prometheus"
  | "promtool"
  | "terraform"
  | "vmlinuz";

/** Returns the path of a real program, or undefined if it is not installed. In CI, a missing program is an error. */
export function component(name: ComponentName): string | undefined {
  const named = process.env[`DROVER_${name.toUpperCase().replace("-", "_")}`];
  const path = named ?? (name === "chromium" ? "/usr/bin/chromium" : join(home, "bin", name));
  if (existsSync(path)) return path;
  if (process.env["CI"]) throw new Error(`${path} is missing: .ci/components installs it`);
  return undefined;
}

/** Whether the tests run as root and these programs are installed. In CI, this throws instead of returning false. */
export function rootComponents(...paths: readonly string[]): boolean {
  const isUsable = process.getuid?.() === 0 && paths.every((path) => existsSync(path));
  if (isUsable || !process.env["CI"]) return isUsable;
  throw new Error(`these tests need root and ${paths.join(", ")}: .ci/components installs the programs`);
}
