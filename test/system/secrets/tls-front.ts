import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer } from "node:tls";
import type { SecretsWorld } from "#test/support";

/**
 * Puts mutual TLS in front of OpenBao, with Consul's certificate. Returns the settings for the `vault` block of an
 * agent.
 */
export async function tlsFront({ vault, consul }: SecretsWorld): Promise<string> {
  const [certificate, key] = [join(consul.folder, "cert.pem"), join(consul.folder, "key.pem")];
  const cert = readFileSync(certificate);
  const server = createServer({ cert, ca: cert, key: readFileSync(key), requestCert: true }, (socket) => {
    pipeline(socket, connect(Number(new URL(vault.address).port), "127.0.0.1"), socket, () => undefined);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return `address = "${address}"\nca_file = "${certificate}"\ncert_file = "${certificate}"\nkey_file = "${key}"`;
}
