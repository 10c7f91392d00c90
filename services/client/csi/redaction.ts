import { REDACTED } from "#core/base";
import type { CSIVolume } from "#core/model";

const MESSAGE_LENGTH_MAX = 500;
/** Hiding a shorter value on its own, such as the 3 of `vers=3`, would garble the message. */
const LONE_VALUE_LENGTH_MIN = 6;

/** Lists the texts of a volume that only its plugin may see. A mount flag without a value, such as `ro`, is harmless. */
export function secretsIn({ secrets, mountOptions }: CSIVolume): string[] {
  const options = (mountOptions?.mountFlags ?? [])
    .flatMap((flag) => [flag, ...flag.split(",")])
    .filter((option) => option.includes("="));
  const values = options.map((option) => option.slice(option.indexOf("=") + 1));
  return [
    ...Object.values(secrets ?? {}),
    ...options,
    ...values.filter(({ length }) => length >= LONE_VALUE_LENGTH_MIN),
  ];
}

/**
 * Shortens a message of a plugin, and hides the secrets in it. All are found before any is replaced, because a secret
 * that is a part of another would otherwise leave the rest of that one visible.
 */
export function shownMessage(message: string, secrets: readonly string[]): string {
  const isHidden = new Uint8Array(Math.min(message.length, MESSAGE_LENGTH_MAX));
  for (const secret of secrets.filter((each) => each !== ""))
    for (let at = message.indexOf(secret); at !== -1 && at < isHidden.length; at = message.indexOf(secret, at + 1))
      isHidden.fill(1, at, at + secret.length);
  return Array.from(isHidden, (hidden, at) => {
    if (!hidden) return message[at];
    return isHidden[at - 1] ? "" : REDACTED;
  }).join("");
}
