import { unescape } from "node:querystring";
import { err, ok, type Result } from "#core/base";

/** The place from which an artifact comes. The syntax is that of https://github.com/hashicorp/go-getter. */
export interface Source {
  readonly kind: "http" | "git" | "s3" | "gcs";
  readonly url: string;
  /** The folder of an archive or repository that is wanted, as written after `//`. */
  readonly subfolder: string;
  readonly options: Readonly<Record<string, string>>;
  /** The address for messages. It has no password and no query, which may contain secrets. */
  readonly shown: string;
}

const WEB = ["http:", "https:"];
const protocols = { http: WEB, s3: WEB, gcs: WEB, git: [...WEB, "ssh:", "git:"] } as const;
/** The options that are meant for the download itself. A web server gets all others as its query. */
const OWN_OPTIONS = new Set(["archive", "checksum", "filename"]);
const SOURCE_LENGTH_MAX = 8192;
/** Matches `scheme://host/path` and `user@host:path`. For git, the host of `http:example.com` is `http`. */
const PLAIN_ADDRESS = /^(\w+:\/\/([\w.:-]+@)?[\w.-]+(:\d+)?|[\w.-]+@[\w.-]+:[\w.-]*)(\/[\w.~+/-]*)?$/;

const shortForms: readonly (readonly [RegExp, string])[] = [
  [
    /^(?:git::)?((?:github\.com|gitlab\.com|bitbucket\.org)\/[^/]+\/[^/]+?)(?:\.git)?(?:\/+(?!\/)(.*))?$/,
    "git::https://$1.git//$2",
  ],
  [/^(?:git::)?([\w.-]+@[\w.-]+):\/?(.*)$/, "git::ssh://$1/$2"],
  [/^(?:git|ssh):\/\//, "git::$&"],
  [/^s3:\/\/([^/]+\.amazonaws\.com\/)/, "s3::https://$1"],
  [/^s3:\/\//, "s3::https://s3.amazonaws.com/"],
  [/^(?:s3::)?([\w.-]+\.amazonaws\.com\/)/, "s3::https://$1"],
  [/^gc?s:\/\//, "gcs::https://www.googleapis.com/storage/v1/"],
  [/^(?:gcs::)?(www\.googleapis\.com\/storage\/)/, "gcs::https://$1"],
  [/^https?::/, ""],
];

export function parseSource(written: string, given: Readonly<Record<string, string>>): Result<Source> {
  if (written.length > SOURCE_LENGTH_MAX)
    return err("invalid", `the source is longer than ${SOURCE_LENGTH_MAX} characters`);
  const [address = "", query = ""] = written.split(/\?(.*)/s);
  const form = shortForms.find(([pattern]) => pattern.test(address));
  const [, kind = "http", rest = ""] = /^(?:(\w+)::)?(.*)$/s.exec(form ? address.replace(...form) : address) ?? [];
  const url = URL.canParse(rest) ? new URL(rest) : undefined;
  if (!isKind(kind) || !url?.hostname || !protocols[kind].includes(url.protocol))
    return err(
      "invalid",
      "the source must be an address for http, https, git, s3 or gcs, such as https://example.com/app.zip",
    );
  if (hidesHost(url))
    return err(
      "invalid",
      "an address for git or ssh must look like git://host/path or ssh://user@host/path, with no escaped characters before its path, and no `#` or `@[` in it",
    );
  const [path = "", subfolder = ""] = url.pathname.split(/(?!^)\/\/(.*)/);
  url.pathname = path;
  if (kind === "http") url.search = queryForServer(query, given);
  const options = { ...Object.fromEntries(new URLSearchParams(query)), ...given };
  return ok({
    kind,
    url: url.href,
    subfolder: unescape(subfolder),
    options,
    shown: `${url.protocol}//${url.host}${path}`,
  });
}

/**
 * Detects git and ssh addresses in which git could find another host than the one that is checked. Git decodes the whole
 * address first, knows no fragments, takes `@[` anywhere for the start of the host, and knows users only for ssh.
 */
function hidesHost({ protocol, href }: URL): boolean {
  if (WEB.includes(protocol)) return false;
  const path = /^(?:git:\/\/|ssh:\/\/(?:[^%@/#]+@)?)(?:[\w.-]+|\[[\da-f:]+\])(?::\d+)?(\/[^#]*)$/.exec(href)?.[1];
  return path === undefined || unescape(path).includes("@[");
}

/**
 * Parses the address of a submodule. Only plain URLs are accepted: in an unusual one, git might see a different host
 * than the one that was checked.
 */
export function submoduleUrl(address: string): URL {
  const source = parseSource(`git::${address}`, {});
  if (source.ok && PLAIN_ADDRESS.test(address)) return new URL(source.value.url);
  throw new Error(`the submodule "${address}" must have a plain address for http, https, ssh or git`);
}

function isKind(name: string): name is Source["kind"] {
  return Object.hasOwn(protocols, name);
}

/** Returns the query without the download's own options. The rest is not re-encoded, because it may be signed. */
function queryForServer(query: string, given: Readonly<Record<string, string>>): string {
  const pairs = `${query}&${new URLSearchParams(given).toString()}`.split("&");
  return pairs.filter((pair) => pair !== "" && !OWN_OPTIONS.has(pair.split("=")[0] ?? "")).join("&");
}
