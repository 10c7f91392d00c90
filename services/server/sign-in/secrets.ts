import { err, ok, type Result, Secret, utf8Decode, utf8Encode } from "#core/base";
import type { AuthMethod, AuthMethodConfig, StoredAuthMethod } from "#core/model";
import type { Cipher } from "#server/keyring";

/** The state and the API show this string in place of a secret. */
const PLACEHOLDER = "redacted";

/** A method whose configuration contains its secrets in clear text. */
type OpenMethod = AuthMethod & { readonly config: AuthMethodConfig };
type Secrets = Readonly<Record<"clientSecret" | "pemKey", string>>;

export function secretsOf({ oidcClientSecret, oidcClientAssertion }: AuthMethodConfig): Secrets {
  const pemKey = oidcClientAssertion?.privateKey?.pemKey.reveal("authenticate") ?? "";
  return { clientSecret: oidcClientSecret.reveal("authenticate"), pemKey };
}

function mapSecrets(
  config: AuthMethodConfig,
  change: (value: string, name: keyof Secrets) => string,
): AuthMethodConfig {
  const changed = (name: keyof Secrets): Secret => new Secret(change(secretsOf(config)[name], name));
  const assertion = config.oidcClientAssertion;
  const privateKey = assertion?.privateKey ? { ...assertion.privateKey, pemKey: changed("pemKey") } : null;
  return {
    ...config,
    oidcClientSecret: changed("clientSecret"),
    oidcClientAssertion: assertion && { ...assertion, privateKey },
  };
}

export async function sealMethod(cipher: Cipher, method: OpenMethod): Promise<Result<StoredAuthMethod>> {
  const secrets = secretsOf(method.config);
  if (!Object.values(secrets).some(Boolean)) return ok({ ...method, encrypted: null });
  const encrypted = await cipher.encrypt(utf8Encode(JSON.stringify(secrets)), methodContext(method.name));
  const config = mapSecrets(method.config, (value) => value && PLACEHOLDER);
  return encrypted.ok ? ok({ ...method, config, encrypted: encrypted.value }) : encrypted;
}

/** Replaces the placeholders in `config` with the secrets of a stored method, so that an update need not repeat them. */
export async function restoreSecrets(
  cipher: Cipher,
  config: AuthMethodConfig,
  stored: StoredAuthMethod | undefined,
): Promise<Result<AuthMethodConfig>> {
  if (!Object.values(secretsOf(config)).includes(PLACEHOLDER)) return ok(config);
  // A stored secret is reused only with the same discovery URL. Otherwise, somebody could point the method at their own
  // provider and receive the secret there.
  if (!stored?.encrypted || stored.config.oidcDiscoveryUrl !== config.oidcDiscoveryUrl)
    return err(
      "bad_request",
      `"${PLACEHOLDER}" stands for a stored secret, and there is none for this OIDCDiscoveryURL`,
      { hint: "send the secret itself" },
    );
  const clear = await cipher.decrypt(stored.encrypted, methodContext(stored.name));
  if (!clear.ok) return clear;
  const secrets = JSON.parse(utf8Decode(clear.value)) as Secrets;
  return ok(mapSecrets(config, (value, name) => (value === PLACEHOLDER ? secrets[name] : value)));
}

export function methodContext(name: string): string {
  return `auth method ${name}`;
}
