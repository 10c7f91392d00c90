import { constants, gunzipSync } from "node:zlib";
import { type State, textsIn } from "./state.ts";

/** The resources that exist to hold secrets: the clouds' secret stores, and those that exist only in the state. */
const KEEPERS =
  /^(aws_secretsmanager_secret_version|google_secret_manager_secret_version|azurerm_key_vault_secret|terraform_data|(tls|random)_\w+)$/;
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----/;
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

/**
 * Returns the places that reveal a private key, the gossip key or a token: any argument of a cloud's resource, which
 * includes user data, any output that is not marked as sensitive, and the text that Terraform has printed.
 */
export function leaks(state: State, printed: string): string[] {
  const secrets = generatedSecrets(state);
  const reveals = (text: string) => PRIVATE_KEY.test(text) || secrets.some((secret) => text.includes(secret));
  const places = [
    ...state.resources
      .filter(({ type }) => !KEEPERS.test(type))
      .map(({ type, name, values }) => ({ place: `${type}.${name}`, value: values })),
    ...Object.entries(state.outputs)
      .filter(([, { sensitive }]) => !sensitive)
      .map(([name, { value }]) => ({ place: `output.${name}`, value })),
    { place: "the terminal", value: printed },
  ];
  const leaking = places.filter(({ value }) => textsIn(value).flatMap(decodings).some(reveals));
  return [...new Set(leaking.map(({ place }) => place))];
}

function generatedSecrets({ resources }: State): string[] {
  const generated = resources.filter(({ type }) => type === "random_bytes");
  const texts = generated.flatMap(({ values }) => textsIn([values.base64, values.hex]));
  // modules/trust writes the management token as a UUID.
  return texts.flatMap((text) => [text, text.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5")]);
}

/** Returns a text, and everything that base64 and gzip hide in it at any depth. */
function decodings(text: string): string[] {
  const encoded = text.match(/[A-Za-z0-9+/]{32,}(?:(?:\n|\\n) *[A-Za-z0-9+/]+)*/g) ?? [];
  return [text, ...encoded.flatMap((each) => decodings(decode(each.replaceAll("\\n", ""))))];
}

function decode(base64: string): string {
  const bytes = Buffer.from(base64, "base64");
  if (!bytes.subarray(0, 2).equals(GZIP_MAGIC)) return bytes.toString("latin1");
  try {
    return gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }).toString("latin1");
  } catch {
    // Random bytes, such as a line of a certificate, sometimes begin like gzip.
    return "";
  }
}
