import { decodePath } from "#core/api";

export interface SplitUrl {
  /** The decoded path; a path with invalid escapes stays as it is. */
  readonly path: string;
  readonly rawPath: string;
  readonly search: string;
}

export function splitUrl(url: string): SplitUrl {
  const at = url.indexOf("?");
  const rawPath = at === -1 ? url : url.slice(0, at);
  return { path: decodePath(rawPath), rawPath, search: at === -1 ? "" : url.slice(at) };
}

const lastParsed = { search: "", parameters: new URLSearchParams() };

/**
 * Parses a query. A request reads its parameters in quick succession, so only the last result is kept. A blocking query
 * then holds just the text of its query while it waits.
 */
export function parametersOf(search: string): Pick<URLSearchParams, "get" | "getAll"> {
  if (search !== lastParsed.search) Object.assign(lastParsed, { search, parameters: new URLSearchParams(search) });
  return lastParsed.parameters;
}
