import type { TemplateFunction } from "../evaluation/function.ts";
import { base32Encode, base64Encode, decodeBytes } from "../format/base-encoding.ts";
import { intValue, text } from "../functions/define.ts";
import { matches, pattern, replacementMeter } from "../functions/text.ts";
import type { Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { textOfBytes } from "../values/bytes.ts";
import { GoMap, strings, type Value } from "../values/value.ts";
import { both, sprig, textOf } from "./define.ts";

const paths = sprig("paths");
const regex = sprig("regular expressions");
const encoding = sprig("encoding");
const urls = sprig("URLs");

/** Returns the shortest path that has the same meaning, like Go's `path.Clean`. */
function clean(path: string): string {
  const isRooted = path.startsWith("/");
  const kept: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part !== "..") kept.push(part);
    else if (kept.length > 0 && kept.at(-1) !== "..") kept.pop();
    else if (!isRooted) kept.push("..");
  }
  return `${isRooted ? "/" : ""}${kept.join("/")}` || (isRooted ? "/" : ".");
}

function base(path: string): string {
  if (path === "") return ".";
  const bare = path.replace(/(?<!\/)\/+$/, "");
  return bare === "" ? "/" : bare.slice(bare.lastIndexOf("/") + 1);
}

function directory(path: string): string {
  return clean(path.slice(0, path.lastIndexOf("/") + 1));
}

function extension(path: string): string {
  const name = path.slice(path.lastIndexOf("/") + 1);
  return name.includes(".") ? name.slice(name.lastIndexOf(".")) : "";
}

const pathFunctions: readonly TemplateFunction[] = ["", "os"].flatMap((prefix) => {
  const name = (bare: string): string => (prefix === "" ? bare : prefix + bare.charAt(0).toUpperCase() + bare.slice(1));
  return [
    paths(name("base"), "string", "string", "the last element of a path", ([path]) => base(text(path))),
    paths(name("dir"), "string", "string", "a path without its last element", ([path]) => directory(text(path))),
    paths(name("clean"), "string", "string", "the shortest form of a path", ([path]) => clean(text(path))),
    paths(name("ext"), "string", "string", "the extension of a file name, including the dot", ([path]) =>
      extension(text(path)),
    ),
    paths(name("isAbs"), "string", "bool", "true if the path is absolute", ([path]) => text(path).startsWith("/")),
  ];
});

function limitOf(count: Value): number {
  const limit = intValue(count);
  return limit < 0 ? Number.POSITIVE_INFINITY : limit;
}

function findAll([source, value, count]: readonly Value[], session: Session): Value {
  const found = matches(pattern(text(source), session), text(value), session, limitOf(count));
  return strings(found.map(([start = 0, end = 0]) => text(value).slice(start, end)));
}

function split([source, value, count]: readonly Value[], session: Session): Value {
  const limit = limitOf(count);
  if (limit === 0) return strings([]);
  const parts: string[] = [];
  let at = 0;
  for (const [start = 0, end = 0] of matches(pattern(text(source), session), text(value), session)) {
    if (parts.length >= limit - 1) break;
    if (end === 0) continue;
    parts.push(text(value).slice(at, start));
    at = end;
  }
  return strings([...parts, text(value).slice(at)]);
}

const expressions: readonly TemplateFunction[] = [
  ...both(
    regex,
    "regexMatch",
    "string; string",
    "bool",
    "true if the regular expression matches",
    ([source, value], session) => matches(pattern(text(source), session), text(value), session, 1).length > 0,
  ),
  ...both(regex, "regexFind", "string; string", "string", "the first match", ([source, value], session) => {
    const found = matches(pattern(text(source), session), text(value), session, 1)[0];
    return found === undefined ? "" : text(value).slice(found[0], found[1]);
  }),
  ...both(
    regex,
    "regexFindAll",
    "string; string; int",
    "[]string",
    "at most the given number of matches; -1 gives all",
    findAll,
  ),
  ...both(
    regex,
    "regexReplaceAll",
    "string; string; string",
    "string",
    "replaces every match; $1 inserts a group",
    ([source, value, to], session) =>
      pattern(text(source), session).replaceAll(text(value), text(to), replacementMeter(session)),
  ),
  ...both(
    regex,
    "regexReplaceAllLiteral",
    "string; string; string",
    "string",
    "replaces every match; $1 has no special meaning",
    ([source, value, to], session) =>
      pattern(text(source), session).replaceAllLiterally(text(value), text(to), replacementMeter(session)),
  ),
  ...both(
    regex,
    "regexSplit",
    "string; string; int",
    "[]string",
    "splits a string at the matches, into at most a number of parts; -1 gives all",
    split,
  ),
  regex("regexQuoteMeta", "string", "string", "escapes the special characters of regular expressions", ([value]) =>
    text(value).replace(/[\\.+*?()|[\]{}^$]/g, "\\$&"),
  ),
];

function decoded(value: Value, kind: "base64" | "base32"): string {
  const made = decodeBytes(text(value), kind);
  return typeof made === "string" ? made : textOfBytes(made);
}

const encodings: readonly TemplateFunction[] = [
  encoding("b64enc", "string", "string", "encodes a string as base64", ([value]) => base64Encode(text(value))),
  encoding(
    "b64dec",
    "string",
    "string",
    "decodes base64; gives an error message as text if it is malformed",
    ([value]) => decoded(value, "base64"),
  ),
  encoding("b32enc", "string", "string", "encodes a string as base32", ([value]) => base32Encode(text(value))),
  encoding(
    "b32dec",
    "string",
    "string",
    "decodes base32; gives an error message as text if it is malformed",
    ([value]) => decoded(value, "base32"),
  ),
];

const urlForm = /^(?:([A-Za-z][A-Za-z0-9+.-]*):)?(?:\/\/(?:([^/?#@]*)@)?([^/?#]*))?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$/s;

function parseUrl(source: string): Value {
  const found = urlForm.exec(source);
  // oxlint-disable-next-line no-control-regex -- control characters make a URL malformed
  if (found === null || /[\u0000-\u001f\u007f]/.test(source))
    return refuse(`unable to parse url: parse ${JSON.stringify(source)}: invalid control character in URL`);
  const [, scheme = "", userinfo = "", host = "", path = "", query = "", fragment = ""] = found;
  const isOpaque = scheme !== "" && host === "" && path !== "" && !path.startsWith("/");
  const hostname = host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
  return new GoMap(undefined, [
    ["scheme", scheme.toLowerCase()],
    ["host", host],
    ["hostname", hostname],
    ["query", query],
    ["opaque", isOpaque ? path : ""],
    ["fragment", fragment],
    ["path", isOpaque ? "" : path],
    ["userinfo", userinfo],
  ]);
}

function joinUrl(parts: GoMap): string {
  const part = (name: string): string => textOf(parts.entries.get(name) ?? "");
  const [scheme, host, user] = [part("scheme"), part("host"), part("userinfo")];
  const authority = host === "" && user === "" ? "" : `//${user === "" ? "" : `${user}@`}${host}`;
  const path = part("opaque") !== "" ? part("opaque") : part("path");
  const slash = authority !== "" && path !== "" && !path.startsWith("/") ? "/" : "";
  const [query, fragment] = [part("query"), part("fragment")];
  return `${scheme === "" ? "" : `${scheme}:`}${authority}${slash}${path}${query === "" ? "" : `?${query}`}${fragment === "" ? "" : `#${fragment}`}`;
}

export const sprigPaths: readonly TemplateFunction[] = [
  ...pathFunctions,
  ...expressions,
  ...encodings,
  urls("urlParse", "string", "map[string]any", "splits a URL into its parts", ([source]) => parseUrl(text(source))),
  urls("urlJoin", "map[string]interface {}", "string", "makes a URL from its parts", ([parts]) =>
    joinUrl(parts as GoMap),
  ),
];
