import { createHmac, createPublicKey, generateKeyPairSync, type JsonWebKey, sign } from "node:crypto";
import { decodeJwt, decodeProtectedHeader } from "jose";

type Signer = (signed: Buffer) => Buffer;

const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const withOwnKey: Signer = (signed) => sign("sha256", signed, rsa.privateKey);
const encode = (part: unknown): string => Buffer.from(JSON.stringify(part)).toString("base64url");

/**
 * Returns changes to a JWT header, each paired with a way to sign the token that a careless verifier would accept (RFC
 * 8725, sections 2.1 and 2.9).
 */
function hostileHeaders(regionKey: JsonWebKey): (readonly [object, Signer])[] {
  const key = createPublicKey({ key: regionKey, format: "jwk" });
  const secrets = [
    "",
    JSON.stringify(regionKey),
    key.export({ type: "spki", format: "pem" }),
    key.export({ type: "pkcs1", format: "der" }),
  ];
  const hmac =
    (bits: number, secret: string | Buffer): Signer =>
    (signed) =>
      createHmac(`sha${bits}`, secret).update(signed).digest();
  const keyIds = [
    undefined,
    "",
    "../../../dev/null",
    "' OR '1'='1",
    "http://127.0.0.1:1/",
    "__proto__",
    "constructor",
    [regionKey["kid"]],
  ];
  const ownKeys = [
    {},
    { jwk: rsa.publicKey.export({ format: "jwk" }) },
    { jku: "http://127.0.0.1:1/" },
    { x5u: "http://127.0.0.1:1/" },
  ];
  return [
    ...["none", "None", "NONE", "", null, undefined].map((alg) => [{ alg }, () => Buffer.alloc(0)] as const),
    ...[256, 384, 512].flatMap((bits) => secrets.map((secret) => [{ alg: `HS${bits}` }, hmac(bits, secret)] as const)),
    ...["ES256", "EdDSA", "PS256"].map((alg) => [{ alg }, () => Buffer.alloc(64)] as const),
    ...keyIds.flatMap((kid) => [[{ kid }, withOwnKey] as const, [{ kid, alg: "HS256" }, hmac(256, "")] as const]),
    ...ownKeys.map((header) => [header, withOwnKey] as const),
  ];
}

function changedClaims(claims: object, other: object): unknown[] {
  const changes = [{ exp: 9e9 }, { nomad_namespace: "*" }, { Type: "management" }, other];
  const damaged = Object.keys(claims).flatMap((name) => [{ [name]: undefined }, { [name]: "other" }]);
  return [null, [], {}, ...[...changes, ...damaged].map((change) => Object.assign({}, claims, change))];
}

function damagedSignatures(signature: string): string[] {
  const bytes = Buffer.from(signature, "base64url");
  const flipped = [0, 1, 127, 254, 255].map((place) =>
    Buffer.from(bytes.map((byte, at) => (at === place ? byte ^ 1 : byte))),
  );
  const resized = [
    bytes.subarray(1),
    bytes.subarray(0, -1),
    Buffer.concat([Buffer.alloc(1), bytes]),
    Buffer.alloc(256),
    Buffer.alloc(256, 255),
  ];
  const respelled = ["", `${signature}==`, `!${signature}`, `${signature}.`, `${signature}.${signature}`];
  return [...[...flipped, ...resized].map((each) => each.toString("base64url")), ...respelled];
}

/** Returns tokens that an attacker can make from two genuine ones and the public key of the region. */
export function forgeriesOf(genuine: string, other: string, regionKey: JsonWebKey): string[] {
  const [header, payload, signature = ""] = genuine.split(".");
  const signedBy = (signer: Signer, text: string) => `${text}.${signer(Buffer.from(text)).toString("base64url")}`;
  const claims = changedClaims(decodeJwt(genuine), decodeJwt(other)).map((each) => `${header}.${encode(each)}`);
  return [
    ...hostileHeaders(regionKey).map(([change, signer]) =>
      signedBy(signer, `${encode({ ...decodeProtectedHeader(genuine), ...change })}.${payload}`),
    ),
    ...claims.flatMap((text) => [`${text}.${signature}`, signedBy(withOwnKey, text)]),
    ...[...damagedSignatures(signature), other.split(".")[2]].map((each) => `${header}.${payload}.${each}`),
    `${header}.${payload}`,
    `${header}..${signature}`,
    `.${payload}.${signature}`,
  ];
}
