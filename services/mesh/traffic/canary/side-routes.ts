import { err, ok, type Result } from "#core/base";
import { type CanaryPlan, testerMatch } from "#core/canary";
import {
  clearEntry,
  type ConfigEntry,
  deleteKey,
  readEntry,
  readKey,
  type Transport,
  writeEntry,
  writeKey,
} from "#integrations/consul";
import { mirrorKey, mirrorValue } from "#mesh/local";
import { OWNER } from "../split/entries.ts";

/** Says which of a plan's additional routes should be active. */
export interface WantedRoutes {
  readonly testers: boolean;
  readonly mirror: boolean;
}

interface RouterRoute {
  readonly Match?: {
    readonly HTTP?: {
      readonly Header?: readonly RouterHeader[] | null;
    } | null;
  } | null;
  readonly Destination?: { readonly ServiceSubset?: string } | null;
}

interface RouterHeader {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Regex?: string;
}

interface ServiceRouter extends ConfigEntry {
  readonly Kind: "service-router";
  readonly Routes?: readonly RouterRoute[] | null;
}

/** The contents that `clearEntry` writes to a router before deleting it. A router without routes has no effect. */
const neutral = { Meta: { owner: OWNER } };

/** The maximum number of attempts to change the router while somebody else keeps changing it. */
const TRIES_MAX = 5;

/**
 * Manages the routes that send requests to the new version on top of its share. Requests of testers, which carry a
 * given header or cookie, are routed by the service's router entry in Consul, which every Envoy under Consul's control
 * obeys. Mirroring is configured by a key in Consul's key-value store, which only Envoys started by Drover obey.
 */
export class SideRoutes {
  readonly #transport: Transport;
  readonly #plan: CanaryPlan;
  readonly #force: boolean;

  constructor(transport: Transport, plan: CanaryPlan, force: boolean) {
    this.#transport = transport;
    this.#plan = plan;
    this.#force = force;
  }

  /**
   * Prepares a new rollout: refuses a router that somebody else wrote, and removes routes that an earlier rollout
   * left behind.
   */
  async begin(): Promise<Result<void>> {
    const router = await this.#router();
    if (!router.ok) return router;
    if (this.#plan.testers.length > 0) {
      const free = this.#checkOwner(router.value);
      if (!free.ok) return free;
    } else if (router.value?.Meta?.["owner"] === OWNER) {
      const cleared = await clearEntry(this.#transport, router.value, neutral);
      if (!cleared.ok) return cleared;
    }
    return this.#unmirror();
  }

  /**
   * Brings the routes into the wanted state; calling it again changes nothing. Only routes of this rollout are added
   * or removed.
   */
  async set({ testers, mirror }: WantedRoutes): Promise<Result<void>> {
    const { testers: planned, mirrorPercent, service, to } = this.#plan;
    const routed = planned.length === 0 ? ok(undefined) : await this.#route(testers);
    if (!routed.ok || mirrorPercent === undefined) return routed;
    if (!mirror) return this.#unmirror();
    const value = mirrorValue({ subset: to, percent: mirrorPercent });
    const written = await writeKey(this.#transport, mirrorKey(service), value, {});
    return written.ok ? ok(undefined) : written;
  }

  async #route(isOn: boolean): Promise<Result<void>> {
    for (let tries = 1; ; tries++) {
      const router = await this.#router();
      if (!router.ok) return router;
      const written = isOn ? await this.#add(router.value) : await this.#remove(router.value);
      if (written.ok || written.failure.code !== "conflict" || tries >= TRIES_MAX) return written;
    }
  }

  async #add(router: ServiceRouter | null): Promise<Result<void>> {
    const own = this.#ownRoutes();
    const found = router?.Routes ?? [];
    if (own.every((route, at) => keyOf(route) === keyOf(found[at]))) return ok(undefined);
    const free = this.#checkOwner(router);
    if (!free.ok) return free;
    const isTheirs = router !== null && router.Meta?.["owner"] !== OWNER;
    const entry: ConfigEntry = {
      ...(router ?? { Kind: "service-router", Name: this.#plan.service }),
      Routes: [...own, ...(isTheirs ? this.#others(router) : [])],
      Meta: { ...router?.Meta, ...(!isTheirs && { owner: OWNER }) },
    };
    return writeEntry(this.#transport, entry, router?.ModifyIndex ?? 0);
  }

  async #remove(router: ServiceRouter | null): Promise<Result<void>> {
    if (router === null) return ok(undefined);
    const others = this.#others(router);
    if (others.length === (router.Routes ?? []).length) return ok(undefined);
    if (others.length === 0 && router.Meta?.["owner"] === OWNER) return clearEntry(this.#transport, router, neutral);
    // Keep the routes that others added. The entry is no longer marked as Drover's.
    const { owner: _owner, ...meta } = router.Meta ?? {};
    return writeEntry(this.#transport, { ...router, Routes: others, Meta: meta }, router.ModifyIndex ?? 0);
  }

  #checkOwner(router: ServiceRouter | null): Result<void> {
    if (router === null || this.#force || router.Meta?.["owner"] === OWNER) return ok(undefined);
    return err(
      "conflict",
      `service-router/${router.Name} was not written by drover, and routes for testers would change it`,
      {
        hint: "-force adds the testers' routes before the existing ones, and removes them at the end",
      },
    );
  }

  /**
   * Ends mirroring by deleting its key. The key is deleted only if it exists, so that a rollout without mirroring needs
   * no write permission for it.
   */
  async #unmirror(): Promise<Result<void>> {
    const key = mirrorKey(this.#plan.service);
    const found = await readKey(this.#transport, key);
    if (!found.ok) return found.failure.code === "denied" ? ok(undefined) : found;
    return found.value === null ? ok(undefined) : deleteKey(this.#transport, key);
  }

  #router(): Promise<Result<ServiceRouter | null>> {
    return readEntry<ServiceRouter>(this.#transport, "service-router", this.#plan.service);
  }

  #ownRoutes(): RouterRoute[] {
    const { testers, to } = this.#plan;
    return testers.map((tester) => ({
      Match: { HTTP: { Header: [testerMatch(tester)] } },
      Destination: { ServiceSubset: to },
    }));
  }

  #others({ Routes: routes }: ServiceRouter): RouterRoute[] {
    const own = new Set(this.#ownRoutes().map(keyOf));
    return (routes ?? []).filter((route) => !own.has(keyOf(route)));
  }
}

/**
 * Returns a key that identifies a route by its subset and headers. Consul adds empty fields to stored routes, so the
 * routes themselves cannot be compared.
 */
function keyOf(route: RouterRoute | undefined): string {
  const headers = (route?.Match?.HTTP?.Header ?? []).map(
    ({ Name: name, Present: present, Exact: exact, Regex: regex }) => [
      name,
      present ?? false,
      exact ?? "",
      regex ?? "",
    ],
  );
  return JSON.stringify([route?.Destination?.ServiceSubset ?? "", headers]);
}
