/** These types use the field names of https://developer.hashicorp.com/consul/api-docs/agent/service. */
import { crc32c, utf8Encode } from "#core/base";

/**
 * The prefix of the ids of Drover's services. It cannot be `_nomad`, because a Nomad agent that shares the Consul agent
 * would remove them as unknown.
 */
export const ID_PREFIX = "_drover-";

export interface RegisteredCheck {
  readonly CheckID: string;
  readonly [field: string]: unknown;
}

export interface Registration {
  readonly ID: string;
  readonly Name: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags: readonly string[];
  readonly Meta: Readonly<Record<string, string>>;
  readonly Checks: readonly RegisteredCheck[];
  readonly [field: string]: unknown;
}

export interface ListedCheck {
  readonly CheckID: string;
  readonly Status: string;
  readonly Output: string;
}

export interface ListedService {
  readonly ID: string;
  readonly Address: string;
  readonly Port: number;
  readonly Tags: readonly string[] | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly Namespace?: string;
  readonly Checks?: readonly ListedCheck[];
}

export function checksum(value: unknown): string {
  return crc32c(utf8Encode(JSON.stringify(value))).toString(16);
}

/** Removes empty fields, because an old version of Consul refuses an unknown field even if it is empty. */
export function withoutEmpty(fields: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Boolean(value)));
}

/**
 * Builds a check whose id contains a checksum of its definition. A changed check therefore gets a new id, and does not
 * inherit the status of the old one.
 */
export function registeredCheck(serviceId: string, fields: object, script?: object): RegisteredCheck {
  const given = withoutEmpty(fields);
  return { ...given, CheckID: `${serviceId}-check-${checksum([given, script])}` };
}

export function hostAndPort(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
