import { err, ok, type Result } from "#core/base";

const PATH_LENGTH_MAX = 2_048;
/** Matches the engines that either create no leases or return data that is tied to the requesting token. */
const UNLEASED_ENGINE = /^(?:ns_)?(?:kv|generic|transit|totp|cubbyhole|identity|system|token)$/;

export interface SecretRequest {
  readonly kind: "read" | "write" | "list" | "certificate";
  /** The path as the job writes it. It may have a query, such as `?version=2`. */
  readonly path: string;
  readonly parameters?: Readonly<Record<string, string>> | undefined;
}

/** A secrets engine, as `sys/internal/ui/mounts` describes it. The path ends with a slash. */
export interface EngineMount {
  readonly path: string;
  readonly type: string;
  readonly options?: { readonly version?: string } | null;
}

interface SecretPath {
  readonly path: string;
  readonly query: string;
}

interface SecretCall extends SecretPath {
  readonly method: "GET" | "POST";
  readonly json?: object;
}

/**
 * Splits a secret's path from its query. A path with `.` or `..` is refused, because permissions are checked for the
 * path as written, but a server would resolve it to a different path.
 */
export function splitSecretPath(written: string): Result<SecretPath> {
  if (written.length > PATH_LENGTH_MAX)
    return err("invalid", `the path of a secret may have at most ${PATH_LENGTH_MAX} characters`);
  const [path = "", ...query] = written.split("?");
  const parts = path.split("/").filter((part) => part !== "");
  if (parts.length === 0 || parts.some((part) => part === "." || part === ".."))
    return err("invalid", `${JSON.stringify(path)} is not the path of a secret; write it without "." and ".."`);
  return ok({ path: parts.join("/"), query: query.join("?") });
}

/** Returns the same string for all spellings of a path that differ only in their slashes. */
export function normalSecretPath(written: string): string {
  const target = splitSecretPath(written);
  if (!target.ok) return written;
  const { path, query } = target.value;
  return query === "" ? path : `${path}?${query}`;
}

/**
 * Whether a call is a login. The pattern is loose because an auth method can have any mount path, and the path of a
 * request can begin with a namespace.
 */
export function isLogin({ method, path }: SecretCall): boolean {
  return method === "POST" && /^(?=.*\/login$)(?:.*?\/)?auth\/.+\/login$/is.test(path);
}

export function mayLease({ kind }: SecretRequest, mount: EngineMount | undefined): boolean {
  return kind !== "list" && mount !== undefined && !mount.path.startsWith("auth/") && !UNLEASED_ENGINE.test(mount.type);
}

/**
 * Returns the HTTP call for a request. If the job has left out the `data/` or `metadata/` that version 2 of the KV
 * engine needs after its mount path, it is inserted.
 */
export function vaultCallFor(request: SecretRequest, target: SecretPath, mount: EngineMount | undefined): SecretCall {
  const { kind, parameters = {} } = request;
  const isVersioned = mount?.type === "kv" && mount.options?.version === "2";
  const path = isVersioned ? versionedPath(target.path, mount, kind === "list" ? "metadata" : "data") : target.path;
  if (kind === "list") return { method: "GET", path, query: "list=true" };
  if (kind === "read") return { ...target, method: "GET", path };
  return { ...target, method: "POST", path, json: isVersioned ? { data: parameters } : parameters };
}

function versionedPath(path: string, mount: EngineMount, section: string): string {
  const rest = path.slice(mount.path.length);
  const hasSection = /^(?:data|metadata|subkeys)\//.test(section === "metadata" ? `${rest}/` : rest);
  return hasSection ? path : `${mount.path}${section}/${rest}`;
}
