import { type KeyObject, sign, verify } from "node:crypto";
import { promisify } from "node:util";
import { err, ok, type Result } from "#core/base";
import type { Claims } from "#core/keyring";
import type { RootKey } from "#core/model";

const CLAIMS_BYTES_MAX = 8192;

/** Returns a signed JWT. The signature is computed in Node's thread pool. */
export async function signToken(claims: Claims, keyId: string, privateKey: KeyObject): Promise<Result<string>> {
  const payload = Buffer.from(JSON.stringify(claims));
  if (payload.length > CLAIMS_BYTES_MAX)
    return err("too_large", `the claims of a token may have ${CLAIMS_BYTES_MAX} bytes; shorten its names or audiences`);
  const signed = `${headerOf(keyId)}.${payload.toString("base64url")}`;
  const signature = await promisify(sign)("sha256", Buffer.from(signed), privateKey);
  return ok(`${signed}.${signature.toString("base64url")}`);
}

/**
 * Returns the claims of a token that one of the keys has signed. The header is not parsed but compared with the
 * expected string, so a forger cannot choose the algorithm or the source of the key.
 */
export function verifiedClaims(token: string, keys: readonly RootKey[]): Claims | undefined {
  const [header, payload = "", signature = "", rest] = token.split(".", 4);
  const [key] = publicKeys(keys.filter(({ keyId }) => headerOf(keyId) === header));
  if (!key || rest !== undefined) return undefined;
  const signed = Buffer.from(`${header}.${payload}`);
  const bytes = Buffer.from(signature, "base64url");
  // Accept only the canonical encoding. Node's decoder skips invalid characters, so many strings would otherwise pass
  // as the same signature.
  if (bytes.toString("base64url") !== signature) return undefined;
  if (!verify("sha256", signed, { key, format: "jwk" }, bytes)) return undefined;
  return JSON.parse(Buffer.from(payload, "base64url").toString()) as Claims;
}

/** Returns the public keys as JSON Web Keys (RFC 7517). */
export function publicKeys(keys: readonly RootKey[]): Readonly<Record<string, string>>[] {
  return keys.flatMap(({ keyId, signer }) =>
    signer ? [{ use: "sig", kty: "RSA", kid: keyId, alg: "RS256", n: signer.modulus, e: signer.exponent }] : [],
  );
}

function headerOf(keyId: string): string {
  return Buffer.from(JSON.stringify({ alg: "RS256", kid: keyId, typ: "JWT" })).toString("base64url");
}
