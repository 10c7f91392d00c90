/** The version and edition of a Consul agent. They decide which fields it accepts, see `fields.ts`. */
export interface Features {
  readonly version: string;
  readonly isEnterprise: boolean;
}

/**
 * Describes an agent. An unknown version (a development build, or a token that may not read `agent/self`) counts as the
 * oldest one, because every agent accepts the fields of the oldest version.
 */
export function featuresOf(version: string, isEnterprise = false): Features {
  return { version, isEnterprise };
}

/** Whether `version` is Consul 1.`minor` or newer. An unknown version is not. */
export function isAtLeast(version: string, minor: number): boolean {
  const match = /^v?(\d+)\.(\d+)/.exec(version);
  if (!match) return false;
  return Number(match[1]) > 1 || (Number(match[1]) === 1 && Number(match[2]) >= minor);
}
