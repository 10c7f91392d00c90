import { err, ok, ownMember, type Result } from "#core/base";
import { healthOf, type HealthRow, isHttp, type Share, subsetFilter } from "#core/mesh";
import {
  callExisting,
  checkReadAccess,
  connectQuery,
  readChain,
  requestOf,
  type ResolverSubset,
  type Transport,
  writeEntry,
} from "#integrations/consul";
import { checkServiceNames } from "#mesh/local";
import {
  checkOwner,
  clearResolver,
  clearSplitter,
  OWNER,
  readEntries,
  type SplitEntries,
  writeShares,
  writeSubsets,
} from "./entries.ts";

export interface SplitRequest {
  readonly service: string;
  readonly shares: readonly Share[];
  /** The metadata key that holds the version of an instance. */
  readonly key: string;
  readonly force: boolean;
  /**
   * Whether subsets with a share of 0 need a healthy instance too. A canary sets this, because it is about to send
   * requests to them.
   */
  readonly needsAll?: boolean;
  /**
   * Lets the caller refuse the split while a canary is under way. It is called after the entries are read, so a canary
   * that starts later is detected too: the canary and the split then conflict when they write the entries.
   */
  readonly mayWrite?: () => Promise<Result<void>>;
}

/**
 * Splits a service's traffic. All checks come before the first write. Then the subsets are written and after them the
 * shares, each only if nobody else has changed the entry since it was read.
 */
export async function split(transport: Transport, request: SplitRequest): Promise<Result<void>> {
  const { service, shares, key, force } = request;
  const entries = await readEntries(transport, service);
  if (!entries.ok) return entries;
  const { resolver, splitter } = entries.value;
  const owned = checkOwner(splitter, force);
  if (!owned.ok) return owned;
  if (addsSubsets(entries.value, shares)) {
    const own = checkOwner(resolver, force);
    if (!own.ok) return own;
  }
  const checked = await checkSplit(transport, request, entries.value);
  if (!checked.ok) return checked;
  const free = (await request.mayWrite?.()) ?? ok(undefined);
  if (!free.ok) return free;
  const subsets = await writeSubsets(transport, service, { resolver, key, shares });
  if (!subsets.ok) return subsets;
  const written = await writeShares(transport, service, splitter, shares);
  if (!written.ok && addsSubsets(entries.value, shares))
    await takeBackSubsets(transport, service, entries.value, shares);
  return written;
}

/** Removes the subsets that a failed split added, unless somebody else has changed the resolver since. */
async function takeBackSubsets(
  transport: Transport,
  service: string,
  { resolver: before }: SplitEntries,
  shares: readonly Share[],
): Promise<void> {
  const now = await readEntries(transport, service);
  if (!now.ok || !now.value.resolver) return;
  const { resolver } = now.value;
  const known = new Set([...Object.keys(before?.Subsets ?? {}), ...shares.map(({ subset }) => subset)]);
  const isOurs = Object.keys(resolver.Subsets ?? {}).length === known.size;
  // Consul refuses this write while a splitter uses the subsets.
  if (isOurs && before) await writeEntry(transport, before, resolver.ModifyIndex ?? 0);
  else if (isOurs) await clearResolver(transport, resolver);
}

/** Removes the splitter, and the resolver if Drover wrote it. Returns the names of the removed entries. */
export async function clearSplit(transport: Transport, service: string, force: boolean): Promise<Result<string[]>> {
  const entries = await readEntries(transport, service);
  if (!entries.ok) return entries;
  const { resolver, splitter } = entries.value;
  const owned = checkOwner(splitter, force);
  if (!owned.ok) return owned;
  const done: string[] = [];
  if (splitter) {
    const cleared = await clearSplitter(transport, splitter);
    if (!cleared.ok) return cleared;
    done.push(`service-splitter/${service}`);
  }
  if (resolver?.Meta?.["owner"] === OWNER) {
    const cleared = await clearResolver(transport, resolver);
    if (!cleared.ok) return cleared;
    done.push(`service-resolver/${service}`);
  }
  return ok(done);
}

function addsSubsets({ resolver }: SplitEntries, shares: readonly Share[]): boolean {
  return shares.some(({ subset }) => ownMember(resolver?.Subsets, subset) === undefined);
}

async function checkSplit(
  transport: Transport,
  request: SplitRequest,
  { resolver }: SplitEntries,
): Promise<Result<void>> {
  const { service, shares } = request;
  const named = request.force ? ok(undefined) : await checkServiceNames(transport, [service]);
  if (!named.ok) return named;
  const chain = await readChain(transport, service);
  if (!chain.ok) return chain;
  if (!isHttp(chain.value.Protocol))
    return err("invalid", `${service} speaks ${chain.value.Protocol}: only HTTP traffic can be split by request`, {
      hint: `if ${service} uses HTTP, write a service-defaults entry with Protocol = "http" (or http2, grpc) for it`,
    });
  if (resolver?.Redirect)
    return err("conflict", `service-resolver/${service} redirects to another service, so a split would have no effect`);
  const readAccess = await checkReadAccess(transport, "nodes");
  if (!readAccess.ok) return readAccess;
  const rows = await readInstances(transport, service, undefined);
  if (!rows.ok) return rows;
  for (const share of shares) {
    const checked = await checkShare(transport, request, share, {
      subset: ownMember(resolver?.Subsets, share.subset),
      rows: rows.value,
    });
    if (!checked.ok) return rows.value.length === 0 ? noSidecar(service) : checked;
  }
  return ok(undefined);
}

function noSidecar(service: string): Result<void> {
  return err("not_found", `the catalogue shows no sidecar of ${service}`, {
    hint: `start one with \`drover mesh proxy\`; if Consul uses ACLs, the token also needs service:read for "${service}-sidecar-proxy"`,
  });
}

interface Known {
  /** The subset in the service's resolver, or undefined if it does not exist yet. */
  readonly subset: ResolverSubset | undefined;
  /** All sidecars of the service. */
  readonly rows: readonly HealthRow[];
}

/** Refuses a share for a subset without healthy instances, because Envoy would answer its requests with status 503. */
async function checkShare(
  transport: Transport,
  { service, key, needsAll }: SplitRequest,
  { subset, percent }: Share,
  known: Known,
): Promise<Result<void>> {
  const values = [...new Set(known.rows.flatMap((row) => ownMember(row.Service.Meta, key) ?? []))].sort();
  if (known.subset === undefined && !values.includes(subset))
    return err("invalid", `no sidecar of the service has ${key} = ${JSON.stringify(subset)} in its Meta`, {
      field: subset,
      hint: values.length === 0 ? `none has the key ${key} at all: see -subset-by` : `there are ${values.join(", ")}`,
    });
  if (percent === 0 && !needsAll) return ok(undefined);
  // If somebody else wrote the subset's filter, ask Consul for the matching instances, because Drover cannot evaluate
  // arbitrary filters.
  const isForeign = known.subset !== undefined && known.subset.Filter !== subsetFilter(key, subset);
  const rows = isForeign
    ? await readInstances(transport, service, known.subset?.Filter)
    : ok(known.rows.filter((row) => ownMember(row.Service.Meta, key) === subset));
  if (!rows.ok) return rows;
  const unfit = known.subset?.OnlyPassing ? ["critical", "warning"] : ["critical"];
  if (rows.value.some((row) => !unfit.includes(healthOf(row)))) return ok(undefined);
  const lost = percent === 0 ? "every request to it" : `${percent} per cent of the requests`;
  return err("invalid", `${subset} has no healthy instance: ${lost} would fail`, {
    field: subset,
    hint: `start an instance of ${service} with this version and its sidecar first`,
  });
}

function readInstances(
  transport: Transport,
  service: string,
  filter: string | undefined,
): Promise<Result<readonly HealthRow[]>> {
  return callExisting(transport, requestOf(connectQuery(service, filter)));
}
