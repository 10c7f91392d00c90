import type { Failure, Result } from "#core/base";

/** An object in Vault or Consul. */
export interface Resource {
  readonly name: string;
  exists(): Promise<Result<boolean>>;
  create(): Promise<Result<unknown>>;
  remove(): Promise<Result<unknown>>;
}

export interface Setup {
  readonly address: string;
  /** Each resource comes after those that it needs. */
  readonly resources: readonly Resource[];
  /** Returns advice that replaces the general hint of a failure. */
  readonly hintFor: (failure: Failure) => string | undefined;
  close(): void;
}

/** The address from which Vault or Consul fetches the public keys of the region, and the CA of that address. */
export interface KeySource {
  readonly url: string;
  readonly caPem: string;
}

/** Returns claim mappings in which each claim keeps its name. */
export function sameNames(...claims: readonly string[]): Record<string, string> {
  return Object.fromEntries(claims.map((claim) => [claim, claim]));
}
