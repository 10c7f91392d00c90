/** Builds the addresses of pages. They are those of Nomad's web UI wherever it has the same page. */

type Query = Readonly<Record<string, string>>;

export interface JobName {
  readonly namespace: string;
  readonly id: string;
}

export const SIGN_IN_PATH = "/ui/settings/tokens";

/** An empty region stands for that of the agent. */
export function pageHref(path: string, region = "", query: Query = {}): string {
  const search = new URLSearchParams(Object.entries({ ...query, region }).filter(([, value]) => value !== ""));
  return `/ui/${path}${search.size === 0 ? "" : `?${search.toString()}`}`;
}

export function jobHref({ namespace, id }: JobName, region: string, tab = "", query: Query = {}): string {
  return pageHref(`jobs/${encodeURIComponent(id)}@${namespace}${tab && `/${tab}`}`, region, query);
}

export function allocationHref(id: string, region: string, tab = "", query: Query = {}): string {
  return pageHref(`allocations/${encodeURIComponent(id)}${tab && `/${tab}`}`, region, query);
}

export function nodeHref(id: string, region: string): string {
  return pageHref(`clients/${encodeURIComponent(id)}`, region);
}

export function evaluationHref(id: string, region: string): string {
  return pageHref("evaluations", region, { currentEval: id });
}

export function variableHref(namespace: string, path: string, region: string): string {
  return pageHref(`variables/var/${path.split("/").map(encodeURIComponent).join("/")}@${namespace}`, region);
}
