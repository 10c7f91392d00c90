import { createHash } from "node:crypto";
import { ANY_SOURCE, type Intention } from "#core/mesh";
import { isServiceName } from "#core/model";

/** The maximum number of services that one transparent proxy reaches without naming them as upstreams. */
const DESTINATIONS_MAX = 256;

/**
 * Returns the services that a transparent proxy gets routes for: those that its service may call. `intentions` have the
 * caller or the wildcard as their source. `members` are the services with a sidecar.
 */
export function allowedDestinations(
  intentions: readonly Intention[],
  members: readonly string[],
  defaultAllow: boolean,
): string[] {
  const deciding = new Map<string, Intention>();
  for (const each of intentions.toSorted((left, right) => left.Precedence - right.Precedence))
    deciding.set(each.DestinationName, each);
  const isAllowed = (name: string): boolean => {
    const intention = deciding.get(name) ?? deciding.get(ANY_SOURCE);
    return intention ? intention.Action !== "deny" : defaultAllow;
  };
  const candidates = new Set([...[...deciding.keys()].toSorted(), ...members.toSorted()]);
  return [...candidates].filter((name) => isServiceName(name) && isAllowed(name)).slice(0, DESTINATIONS_MAX);
}

/**
 * Gives each service an address that depends only on its name, so that it survives restarts of the agent. The addresses
 * are in the reserved block 240.0.0.0/4, above those that Consul assigns. If names collide, none of them keeps the
 * address, because a caller that has cached it must not reach the wrong service.
 */
export function virtualAddresses(services: readonly string[]): Map<string, string> {
  const [assigned, used] = [new Map<string, string>(), new Set<string>()];
  for (let round = 0, left = [...new Set(services)]; left.length > 0; round++) {
    const claims = new Map<string, string[]>();
    for (const name of left) {
      const [first = 0, ...rest] = createHash("sha256").update(`${round} ${name}`).digest().subarray(0, 4);
      const address = [241 + (first % 14), ...rest].join(".");
      claims.set(address, [...(claims.get(address) ?? []), name]);
    }
    for (const [address, [name = "", other]] of claims) {
      if (other === undefined && !used.has(address)) assigned.set(name, address);
      used.add(address);
    }
    left = left.filter((name) => !assigned.has(name));
  }
  return assigned;
}
