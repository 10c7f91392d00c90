import type { TemplateFunction } from "../evaluation/function.ts";
import { show } from "../format/default.ts";
import { sprintf } from "../format/printf.ts";
import { quote } from "../format/quote.ts";
import type { Session } from "../session/session.ts";
import { byteLength } from "../values/bytes.ts";
import { sortedEntries } from "../values/order.ts";
import { GoMap, List, Struct, typeName, type Value } from "../values/value.ts";
import { group, text } from "./define.ts";

const declare = group("Debugging", "local");
const DEPTH_MAX = 50;

/** Formats a value with the types of all its parts, one element per line. */
function dump(value: Value, depth: number): string {
  if (value == null) return "(interface {}) <nil>";
  const pad = " ".repeat(depth);
  const inner = " ".repeat(depth + 1);
  if (depth > DEPTH_MAX) return "...";
  if (typeof value === "string") return `(string) (len=${byteLength(value)}) ${quote(value)}`;
  if (value instanceof List) {
    const lines = value.items.map((item) => `${inner}${dump(item, depth + 1)}`);
    const head = `(${typeName(value)}) (len=${value.items.length} cap=${value.items.length}) {`;
    return `${head}\n${lines.join(",\n")}${lines.length > 0 ? "\n" : ""}${pad}}`;
  }
  if (value instanceof GoMap) {
    const lines = sortedEntries(value).map(
      ([key, item]) => `${inner}${dump(key, depth + 1)}: ${dump(item, depth + 1)}`,
    );
    return `(${typeName(value)}) (len=${value.entries.size}) {\n${lines.join(",\n")}${lines.length > 0 ? "\n" : ""}${pad}}`;
  }
  if (value instanceof Struct && value.type.show === undefined) {
    const lines = value.type.fields.map((name) => `${inner}${name}: ${dump(value.values[name], depth + 1)}`);
    return `(${typeName(value)})({\n${lines.join(",\n")}\n${pad}})`;
  }
  return `(${typeName(value)}) ${show(value)}`;
}

/** Formats like Go's spew package: `%#v` prints the type before the value, and other verbs work as usual. */
function format(pattern: string, args: readonly Value[]): string {
  const shown = args.map((arg, index) => {
    const isTyped = verbAt(pattern, index) === "%#v" && arg != null;
    return isTyped ? `(${typeName(arg)})${show(arg)}` : arg;
  });
  return sprintf(pattern.replaceAll("%#v", "%v"), shown);
}

function verbAt(pattern: string, index: number): string | undefined {
  return pattern.match(/%[-+# 0]*(?:[1-9][0-9]*)?(?:\.[0-9]+)?[a-zA-Z]/g)?.[index];
}

function print(session: Session, made: string): string {
  if (session.printed.length + made.length <= session.limits.outputMax) session.printed += made;
  return "";
}

export const spewFunctions: readonly TemplateFunction[] = [
  declare(
    "spew_dump",
    "any...",
    "string",
    "prints the values and their types for debugging, outside the output",
    (args, session) => print(session, args.map((arg) => `${dump(arg, 0)}\n`).join("")),
  ),
  declare("spew_sdump", "any...", "string", "returns the values and their types as text", (args) =>
    args.map((arg) => `${dump(arg, 0)}\n`).join(""),
  ),
  declare(
    "spew_printf",
    "string; any...",
    "string",
    "prints formatted values for debugging, outside the output",
    ([pattern, ...args], session) => print(session, format(text(pattern), args)),
  ),
  declare(
    "spew_sprintf",
    "string; any...",
    "string",
    "formats like printf, but %#v adds the type",
    ([pattern, ...args]) => format(text(pattern), args),
  ),
];
