import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Workspace } from "#test/terraform";
import type { Trial } from "../fault.ts";
import { HOST, VENDOR_DATA } from "./guest.ts";

export const REGION = "eu";
export const CLIENT = `${REGION}-default-1`;

export interface Secrets {
  readonly ca_cert_pem: string;
  readonly cert_pem: string;
  readonly key_pem: string;
}

interface Rendered {
  readonly user_data: Readonly<Record<string, string>>;
  readonly secrets: Readonly<Record<"client" | "server", string>>;
}

export interface Cloud {
  /** The address at which the guest finds its user data, its secrets and the packages. */
  readonly address: string;
  readonly serverSecrets: Secrets;
}

/** Does the work of a cloud for one client: it serves the user data that Terraform renders, and all that this fetches. */
export async function startCloud(trial: Trial, packages: ReadonlyMap<string, string>, rpcPort: number): Promise<Cloud> {
  const files = new Map<string, string | Buffer>([...packages].map(([name, path]) => [name, readFileSync(path)]));
  const server = createServer(({ url = "" }, response) => {
    const body = files.get(url.slice(1));
    response.writeHead(body === undefined ? 404 : 200).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  trial.afterwards(() => server.close().closeAllConnections());
  const address = `http://${HOST}:${(server.address() as AddressInfo).port}/`;
  const rendered = await render({
    region: REGION,
    package: {
      url: `${address}first.deb`,
      sha256: createHash("sha256")
        .update(files.get("first.deb") ?? "")
        .digest("hex"),
    },
    client_pools: {
      default: { count: 1, packages: [], config: 'plugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}' },
    },
    server_addresses: Object.fromEntries(
      [1, 2, 3].map((number) => [`${REGION}-server-${number}`, `192.0.2.${number}`]),
    ),
    cloud: {
      join: [`${HOST}:${rpcPort}`],
      fetch_secrets: `curl -fsS ${address}secrets`,
      server_machine_type: "qemu",
      client_machine_type: "qemu",
      image: "debootstrap",
    },
  });
  files.set("user-data", rendered.user_data[CLIENT] as string).set("secrets", rendered.secrets.client);
  files.set("meta-data", `instance-id: ${CLIENT}\nlocal-hostname: ${CLIENT}\n`).set("vendor-data", VENDOR_DATA);
  return { address, serverSecrets: JSON.parse(rendered.secrets.server) as Secrets };
}

/** Applies the module that all clouds share. */
async function render(inputs: object): Promise<Rendered> {
  const workspace = await Workspace.create();
  try {
    const module = {
      trust: { source: "../modules/trust" },
      region: { source: "../modules/region", trust: "${module.trust.trust}", ...inputs },
    };
    const output = { region: { value: "${module.region}", sensitive: true } };
    mkdirSync(join(workspace.path, "machine"));
    writeFileSync(join(workspace.path, "machine/main.tf.json"), JSON.stringify({ module, output }));
    const root = await workspace.init("machine");
    await root.run("apply", "-auto-approve");
    return root.outputs()["region"]?.value as Rendered;
  } finally {
    workspace.remove();
  }
}
