import { REDACTED } from "#core/base";

/** Matches the names of keys whose values are secret. Keys such as `token_file` and `token_ttl` do not match. */
const SECRET_NAME =
  /(?:^|[_.-])(?:token|auth|encrypt|headers|credentials?|(?:api|private)_?key)$|secret|passw|access_key/i;

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

/** Removes the user, the password and the query from the URLs in a string. */
export function withoutUrlSecrets(text: string): string {
  return text
    .replace(/:\/\/[^\s/@"\\]+@/g, `://${REDACTED}@`)
    .replace(/(:\/\/[^\s?"\\]{1,2048}\?)[^\s"\\]+/g, `$1${REDACTED}`);
}

/** Matches a secret in a string of the form `name=value …`, such as the credentials in an auto-join string. */
const ASSIGNED_SECRET = /((?:secret|passw|token|access_key|private_key)[\w.-]{0,64}=)(?:"(?:[^"\\]|\\.)*"|\S+)/gi;

/** Removes the secrets that are embedded in the value of a setting or an option, such as the password in a URL. */
export function withoutInlineSecrets(text: string): string {
  return withoutUrlSecrets(text).replace(ASSIGNED_SECRET, `$1${REDACTED}`);
}
