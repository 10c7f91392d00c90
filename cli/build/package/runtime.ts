import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { digestOf, run } from "./tools.ts";

/** A release with long-term support. Nobody else updates the Node in a package, so keep it current. */
export const NODE_VERSION = "24.24.0";

export interface Architecture {
  /** The name that Debian and container images use. */
  readonly name: string;
  /** The name that Node and npm use. */
  readonly cpu: string;
  /** The output of `npm view node-linux-CPU@VERSION dist.integrity`. */
  readonly nodeIntegrity: string;
}

export const architectures: readonly Architecture[] = [
  {
    name: "amd64",
    cpu: "x64",
    nodeIntegrity: "sha512-xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P21Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==",
  },
  {
    name: "arm64",
    cpu: "arm64",
    nodeIntegrity: "sha512-pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwdJ/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==",
  },
];

/** Downloads Node into `scratch`, and unpacks its program and its licence into `folder`. */
export function addNode(folder: string, { cpu, nodeIntegrity }: Architecture, scratch: string): void {
  const name = `node-linux-${cpu}@${NODE_VERSION}`;
  const archive = join(scratch, run(["npm", "pack", "--prefer-offline", "--loglevel=error", name], { cwd: scratch }));
  const found = `sha512-${digestOf(archive, "sha512").toString("base64")}`;
  if (found !== nodeIntegrity)
    throw new Error(
      `${name} has the checksum ${found}, not the one in cli/build/package/runtime.ts; check your registry`,
    );
  mkdirSync(folder);
  run(["tar", "-xzf", archive, "-C", folder, "--strip-components=1", "package/bin/node", "package/LICENSE"]);
}
