import { err, type Result } from "#core/base";
import type { AuthMethodConfig } from "#core/model";

const LOOPBACK_PORT = /^(http:\/\/(?:localhost|127\.0\.0\.1|\[::1\])):\d+(?=\/|$)/;

/** Refuses a request if one of these fields is empty. The message has the wording of Nomad's API. */
export function requireFields(request: string, fields: Readonly<Record<string, string>>): Result<never> | undefined {
  const lines = Object.entries(fields).flatMap(([name, value]) => (value === "" ? [`\t* missing ${name}\n`] : []));
  if (lines.length === 0) return undefined;
  const count = lines.length === 1 ? "1 error" : `${lines.length} errors`;
  return err("bad_request", `invalid ${request} request: ${count} occurred:\n${lines.join("")}\n`);
}

/**
 * Whether `uri` is one of the allowed redirect URIs. It must match exactly, except that the port of a loopback address
 * may differ (RFC 8252, section 7.3).
 */
export function isAllowedRedirect({ allowedRedirectUris }: AuthMethodConfig, uri: string): boolean {
  return (allowedRedirectUris ?? []).some(
    (allowed) => allowed.replace(LOOPBACK_PORT, "$1") === uri.replace(LOOPBACK_PORT, "$1"),
  );
}
