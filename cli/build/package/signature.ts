import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { checksums, run } from "./tools.ts";

/** Returns the path of the key that signs when none is given, and creates that key on first use. */
export function defaultKey(): string {
  const key = join(process.env["XDG_CONFIG_HOME"] || join(homedir(), ".config"), "drover/package-key");
  if (existsSync(key)) return key;
  mkdirSync(dirname(key), { recursive: true, mode: 0o700 });
  run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "drover", "-f", key]);
  process.stdout.write(`created the signing key ${key}; keep it, so that later packages have the same signer\n`);
  return key;
}

export function publicKeyOf(key: string): string {
  return run(["ssh-keygen", "-y", "-f", key]);
}

/** Writes SHA256SUMS, its signature, and the list of signers with which ssh-keygen(1) verifies that signature. */
export function sign(folder: string, names: readonly string[], key: string, publicKey: string): void {
  const sums = join(folder, "SHA256SUMS");
  writeFileSync(sums, checksums(folder, names));
  // ssh-keygen would ask before it overwrites a signature.
  rmSync(`${sums}.sig`, { force: true });
  run(["ssh-keygen", "-Y", "sign", "-n", "file", "-f", key, sums]);
  writeFileSync(join(folder, "allowed_signers"), `drover ${publicKey}\n`);
}
