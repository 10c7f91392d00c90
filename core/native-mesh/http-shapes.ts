/** The parts of configuration entries that match or change HTTP requests. */
import { compileRegex } from "#core/values";
import {
  checked,
  distinctListOf,
  exclusive,
  flag,
  listOf,
  mapOf,
  matching,
  object,
  oneOf,
  refuse,
  text,
} from "./shape.ts";

export const urlPath = matching(/^\/[^\s?#]*$/, "a path that begins with a slash");

const regex = checked(text, (pattern, path) => {
  const compiled = compileRegex(pattern);
  if (!compiled.ok) refuse(path, `is not a regular expression: ${compiled.failure.message}`);
});

const headerName = matching(/^:?[\w!#$%&'*+.^`|~-]+$/, "the name of a header");
const headerValue = matching(/^\P{Cc}*$/u, "free of control characters");
const changedHeader = checked(
  headerName,
  (name, path) => /^(:|host$)/i.test(name) && refuse(path, "cannot be changed"),
);

const headerModifiers = object({
  Add: mapOf(changedHeader, headerValue),
  Set: mapOf(changedHeader, headerValue),
  Remove: listOf(changedHeader),
});

export const headerChangeFields = { RequestHeaders: headerModifiers, ResponseHeaders: headerModifiers };

const headerMatch = checked(
  object(
    {
      Name: headerName,
      Present: flag,
      Exact: text,
      Prefix: text,
      Suffix: text,
      Contains: text,
      Regex: regex,
      Invert: flag,
      IgnoreCase: flag,
    },
    "Name",
  ),
  exclusive(1, "Present", "Exact", "Prefix", "Suffix", "Contains", "Regex"),
);

const queryMatch = checked(
  object({ Name: text, Present: flag, Exact: text, Regex: regex }, "Name"),
  exclusive(1, "Present", "Exact", "Regex"),
);

const method = oneOf("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "CONNECT", "OPTIONS", "TRACE");

const matchFields = {
  PathExact: urlPath,
  PathPrefix: urlPath,
  PathRegex: regex,
  Header: listOf(headerMatch),
  Methods: distinctListOf(method, (name) => name),
};
const onePath = exclusive(0, "PathExact", "PathPrefix", "PathRegex");

export const permissionMatch = checked(object(matchFields), onePath);
export const routeMatch = checked(
  object({ ...matchFields, CaseInsensitive: flag, QueryParam: listOf(queryMatch) }),
  onePath,
);
