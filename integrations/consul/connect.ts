import { ok, ownMember, type Result, Secret } from "#core/base";
import type { Intention } from "#core/mesh";
import { callExisting, part, requestOf } from "./call.ts";
import type { ConfigEntry } from "./config-entries.ts";
import type { BlockingQuery } from "./blocking-query.ts";
import type { Transport } from "./transport.ts";

/**
 * The root certificates of the mesh (`GET /v1/connect/ca/roots`). During a rotation there are several, and all must be
 * trusted.
 */
export interface CaRoots {
  readonly ActiveRootID: string;
  readonly TrustDomain: string;
  readonly Roots: readonly {
    readonly ID: string;
    readonly Name: string;
    readonly RootCert: string;
    readonly IntermediateCerts: readonly string[] | null;
    readonly Active: boolean;
  }[];
}

/** A service's certificate and private key (`GET /v1/agent/connect/ca/leaf/:service`). */
export interface Leaf {
  readonly serialNumber: string;
  /** The certificate of the service, followed by the intermediate certificates. */
  readonly certificatePem: string;
  readonly privateKeyPem: Secret;
  readonly service: string;
  readonly uri: string;
  readonly validAfterMs: number;
  readonly validBeforeMs: number;
}

interface LeafJson {
  readonly SerialNumber: string;
  readonly CertPEM: string;
  readonly PrivateKeyPEM: string;
  readonly Service: string;
  readonly ServiceURI: string;
  readonly ValidAfter: string;
  readonly ValidBefore: string;
}

export const rootsQuery: BlockingQuery = { path: "/agent/connect/ca/roots", by: "index" };

export function leafQuery(service: string): BlockingQuery {
  return {
    path: `/agent/connect/ca/leaf/${part(service)}`,
    by: "index",
    needs: `service:write on ${JSON.stringify(service)} (its certificate)`,
  };
}

/**
 * Asks for the intentions that apply to a destination, sorted by precedence. This endpoint returns both legacy
 * intentions and those from `service-intentions` entries.
 */
export function intentionsQuery(destination: string): BlockingQuery {
  return {
    path: "/connect/intentions/match",
    query: { by: "destination", name: destination },
    by: "index",
    needs: `intentions:read on ${JSON.stringify(destination)}`,
  };
}

/** Asks for the intentions that apply to the calls of a source. */
export function callerIntentionsQuery(source: string): BlockingQuery {
  return { ...intentionsQuery(source), query: { by: "source", name: source } };
}

/**
 * Parses the root certificates. Returns undefined if there are none. A server that is still loading its state returns
 * an empty list, and the agent may cache that answer.
 */
export function parseRoots(text: string | undefined): CaRoots | undefined {
  const roots = text === undefined ? undefined : (JSON.parse(text) as CaRoots);
  return roots?.Roots?.length ? roots : undefined;
}

export function parseLeaf(text: string): Leaf {
  const leaf = JSON.parse(text) as LeafJson;
  return {
    serialNumber: leaf.SerialNumber,
    certificatePem: leaf.CertPEM,
    privateKeyPem: new Secret(leaf.PrivateKeyPEM),
    service: leaf.Service,
    uri: leaf.ServiceURI,
    validAfterMs: Date.parse(leaf.ValidAfter),
    validBeforeMs: Date.parse(leaf.ValidBefore),
  };
}

/** The intentions of each requested destination, by its name. */
type Matches = Readonly<Record<string, readonly Intention[] | null>>;

export function parseIntentions(text: string, destination: string): readonly Intention[] {
  return ownMember(JSON.parse(text) as Matches, destination) ?? [];
}

/**
 * Whether the permissions must be read from the `service-intentions` entry. That is the case if an intention has no
 * action, which only newer versions of Consul allow.
 */
export function needsPermissions(intentions: readonly Intention[]): boolean {
  return intentions.some(({ Action: action }) => action === undefined || action === "");
}

/**
 * Adds the permissions from the destination's `service-intentions` entry. Intentions for the wildcard destination have
 * no permissions.
 */
export function withPermissions(intentions: readonly Intention[], entry: ConfigEntry | null): Intention[] {
  const sources = (entry?.["Sources"] ?? []) as readonly {
    readonly Name: string;
    readonly Permissions?: Intention["Permissions"];
  }[];
  return intentions.map((intention) => {
    if (intention.DestinationName !== entry?.Name) return intention;
    const found = sources.find((source) => source.Name === intention.SourceName)?.Permissions;
    return found && found.length > 0 ? { ...intention, Permissions: found } : intention;
  });
}

export function readRoots(transport: Transport): Promise<Result<CaRoots>> {
  return callExisting(transport, requestOf(rootsQuery));
}

export async function matchIntentions(
  transport: Transport,
  destination: string,
): Promise<Result<readonly Intention[]>> {
  const found = await callExisting<Matches>(transport, requestOf(intentionsQuery(destination)));
  return found.ok ? ok(ownMember(found.value, destination) ?? []) : found;
}

export interface Authorization {
  readonly Authorized: boolean;
  readonly Reason: string;
}

/** Asks Consul whether a certificate's identity may call the target. Consul 1.8.7 ignores a wrong trust domain. */
export function authorize(transport: Transport, target: string, uri: string): Promise<Result<Authorization>> {
  return callExisting(transport, {
    method: "POST",
    path: "/agent/connect/authorize",
    body: { Target: target, ClientCertURI: uri, ClientCertSerial: "01" },
    needs: `service:write on ${JSON.stringify(target)}`,
  });
}

export function createIntention(
  transport: Transport,
  intention: { readonly SourceName: string; readonly DestinationName: string; readonly Action: "allow" | "deny" },
): Promise<Result<{ readonly ID: string }>> {
  return callExisting(transport, {
    method: "POST",
    path: "/connect/intentions",
    body: { ...intention, SourceType: "consul" },
    needs: `intentions:write on ${JSON.stringify(intention.DestinationName)}`,
  });
}
