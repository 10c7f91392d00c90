import { lacking } from "#core/acl";
import { failure, ok, type Result } from "#core/base";
import { QuotaSpec, QuotaUsage } from "#core/model";
import type { Struct } from "#core/schema";
import { type QuotaAccount, type Store, watchKey } from "#core/store";
import { fromToken } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { acknowledged, failed } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";
import { visibleNamespacesIndex } from "./namespaces.ts";

/** The API shows either the limits of a quota or its usage. */
interface View<T> {
  readonly table: "quota_spec" | "quota_usage";
  readonly noun: Struct<T>;
  readonly show: (quota: QuotaAccount) => T;
  readonly indexOf: (quota: QuotaAccount) => number;
}

const limits: View<QuotaSpec> = {
  table: "quota_spec",
  noun: QuotaSpec,
  show: ({ spec }) => spec,
  indexOf: ({ spec }) => spec.modifyIndex,
};
const usage: View<QuotaUsage> = {
  table: "quota_usage",
  noun: QuotaUsage,
  show: (quota) => quota.usage(),
  indexOf: ({ modifyIndex }) => modifyIndex,
};

const nameOf = (request: ApiRequest): string => request.params["name"] ?? "";
const seesAll = ({ caller }: ApiRequest): boolean => caller.permissions.inRegion("quota:read");

function isVisible(request: ApiRequest, quota: QuotaAccount | undefined): boolean {
  return (
    seesAll(request) || [...(quota?.namespaces ?? [])].some((name) => request.caller.permissions.seesNamespace(name))
  );
}

function visibleQuotas({ quotas }: Store, request: ApiRequest): QuotaAccount[] {
  const all = [...quotas.rows.values(request.options.prefix)].flatMap(({ spec }) => quotas.named(spec.name) ?? []);
  return all.filter((quota) => isVisible(request, quota));
}

/**
 * Returns the index of the quotas that the caller may see. The index of the whole table would reveal when other teams
 * are active.
 */
function listIndex<T>({ table, indexOf }: View<T>, store: Store, request: ApiRequest, ports: HttpPorts): number {
  if (seesAll(request)) return store.tableIndex(table) || 1;
  return Math.max(visibleNamespacesIndex(store, request, ports), ...visibleQuotas(store, request).map(indexOf));
}

function list<T>(view: View<T>): Handler {
  const token = ({ spec }: QuotaAccount): string => spec.name;
  return (request, ports) =>
    readList(
      {
        noun: view.noun,
        watch: () => [watchKey.table(view.table), watchKey.table("namespaces")],
        rows: (store) => ok(fromToken(visibleQuotas(store, request), token, request)),
        token,
        stub: view.show,
        index: (store) => listIndex(view, store, request, ports),
      },
      request,
      ports,
    );
}

/** Reads one quota. Another team's quota gets the same refusal as one that does not exist. */
function read<T extends { readonly modifyIndex: number }>({ table, noun, show }: View<T>): Handler {
  const find = ({ quotas }: Store, request: ApiRequest): Result<T | undefined> => {
    const quota = quotas.named(nameOf(request));
    if (isVisible(request, quota)) return ok(quota && show(quota));
    return { ok: false, failure: lacking(request.caller, '"quota:read", or access to a namespace that has the quota') };
  };
  return readOne(
    noun,
    "Quota not found",
    (request) => [watchKey.row(table, nameOf(request))],
    find,
    (store) => store.tableIndex(table) || 1,
  );
}

const put: Handler = async (request, ports) => {
  const body = decodeBody(QuotaSpec, request.body);
  if (!body.ok) return failed(body.failure);
  if (nameOf(request) !== "" && nameOf(request) !== body.value.name)
    return failed(failure("bad_request", "Quota name does not match request path", { field: "Name" }));
  return acknowledged(await ports.quotas.put(body.value));
};

export const quotaHandlers = {
  "quotas.list": list(limits),
  "quotas.usages": list(usage),
  "quota.read": read(limits),
  "quota.usage": read(usage),
  "quota.create": put,
  "quota.update": put,
  "quota.delete": async (request, ports) => acknowledged(await ports.quotas.delete(nameOf(request))),
} satisfies Partial<Handlers>;
