import { createHash, createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { err, failureOf, ok, type Result } from "#core/base";
import type { AuthMethodConfig, ClientAssertionKey } from "#core/model";

const PEM_FILE_BYTES_MAX = 64 * 1024;

export interface AssertionKey {
  readonly key: KeyObject | Uint8Array;
  /** These headers tell the provider which of its public keys to use. */
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Parses all URLs, keys and certificates, so that a mistake is reported to the operator who saves the method and not to
 * the first user who signs in.
 */
export async function checkKeyMaterial(config: AuthMethodConfig): Promise<Result<AuthMethodConfig>> {
  const privateKey = config.oidcClientAssertion?.privateKey;
  const parsers = {
    OIDCDiscoveryURL: () => checkUrl(config.oidcDiscoveryUrl),
    JWKSURL: () => checkUrl(config.jwksUrl),
    AllowedRedirectURIs: () => config.allowedRedirectUris?.map((uri) => new URL(uri)),
    JWTValidationPubKeys: () => config.jwtValidationPubKeys?.map((pem) => createPublicKey(publicPem(pem))),
    DiscoveryCaPem: () => config.discoveryCaPem?.map(parseCertificate),
    JWKSCACert: () => config.jwksCaCert && parseCertificate(config.jwksCaCert),
    PrivateKey: () => privateKey && loadAssertionKey(privateKey),
  };
  for (const [field, parse] of Object.entries<() => unknown>(parsers)) {
    try {
      await parse();
    } catch (error) {
      const hint = "write addresses as complete URLs, and keys and certificates in PEM format";
      return err("bad_request", `invalid ${field}: ${failureOf(error).message}`, { field, hint });
    }
  }
  return ok(config);
}

/**
 * Loads the key that signs client assertions. Files are read for each sign-in, so that they can be replaced without an
 * update of the method.
 */
export async function loadAssertionKey(source: ClientAssertionKey): Promise<AssertionKey> {
  const key = createPrivateKey(source.pemKey.reveal("authenticate") || (await readPem(source.pemKeyFile)));
  if (key.asymmetricKeyType !== "rsa" || (key.asymmetricKeyDetails?.modulusLength ?? 0) < 2048)
    throw new Error("it must be an RSA key of at least 2048 bits");
  if (source.keyId) return { key, headers: { kid: source.keyId } };
  const certificate = source.pemCert
    ? parseCertificate(source.pemCert)
    : new X509Certificate(await readPem(source.pemCertFile));
  if (!certificate.checkPrivateKey(key)) throw new Error("the certificate belongs to another key");
  const thumbprint = createHash(source.keyIdHeader === "x5t" ? "sha1" : "sha256").update(certificate.raw);
  return { key, headers: { [source.keyIdHeader]: thumbprint.digest("base64url") } };
}

function checkUrl(text: string): void {
  if (text === "") return;
  const { protocol, username, password } = new URL(text);
  if (!/^https?:$/.test(protocol) || username || password) throw new Error("use HTTPS or HTTP, without credentials");
}

function parseCertificate(pem: string): X509Certificate {
  return new X509Certificate(publicPem(pem));
}

/**
 * Throws if the PEM contains a private key. Node would accept it, and it would then be stored and shown in clear text.
 */
function publicPem(pem: string): string {
  if (pem.includes("PRIVATE KEY")) throw new Error("a public field contains a private key");
  return pem;
}

async function readPem(path: string): Promise<string> {
  const file = await stat(path);
  if (file.isFile() && file.size > 0 && file.size <= PEM_FILE_BYTES_MAX) return readFile(path, "utf8");
  throw new Error(`${path} must be a regular file of 1 to ${PEM_FILE_BYTES_MAX} bytes`);
}
