import type { Param, TemplateFunction } from "../evaluation/function.ts";
import { formatTime } from "../format/time-layout.ts";
import { utcMoment } from "../format/time-value.ts";
import type { FileWrite, Session } from "../session/session.ts";
import { refuse } from "../syntax/fault.ts";
import { sortedEntries } from "../values/order.ts";
import { GoMap, List, type Method, Struct, type StructType, type Value } from "../values/value.ts";
import { group, text } from "./define.ts";

const declare = group("Environment and state", "local");
const denied = group("Environment and state", "local", true);

function environment(session: Session, name: Value): string {
  return session.variable(text(name)) ?? "";
}

const params = (...list: Param[]): readonly Param[] => list;

function scratchMethod(list: readonly Param[], call: (session: Session, args: readonly Value[]) => Value): Method {
  return { params: list, call: (self: Struct, args: readonly Value[]) => call(self.inner as Session, args) };
}

/** Returns the map with this name from the scratch store and creates it if necessary. */
function mapAt({ scratch }: Session, name: string): GoMap {
  const found = scratch.get(name);
  if (found !== undefined && !(found instanceof GoMap)) return refuse(`${JSON.stringify(name)} is not a map`);
  const made = found ?? new GoMap();
  scratch.set(name, made);
  return made;
}

const scratchType: StructType = {
  name: "template.Scratch",
  isPointer: true,
  fields: [],
  methods: {
    Key: scratchMethod(params("string"), ({ scratch }, [key]) => scratch.has(text(key))),
    Get: scratchMethod(params("string"), ({ scratch }, [key]) => scratch.get(text(key)) ?? null),
    Set: scratchMethod(params("string", "any"), ({ scratch }, [key, value]) => {
      scratch.set(text(key), value);
      return "";
    }),
    SetX: scratchMethod(params("string", "any"), ({ scratch }, [key, value]) => {
      if (!scratch.has(text(key))) scratch.set(text(key), value);
      return "";
    }),
    MapSet: scratchMethod(params("string", "string", "any"), (session, [name, key, value]) => {
      mapAt(session, text(name)).set(key, value);
      return "";
    }),
    MapSetX: scratchMethod(params("string", "string", "any"), (session, [name, key, value]) => {
      const map = mapAt(session, text(name));
      if (!map.has(key)) map.set(key, value);
      return "";
    }),
    MapValues: scratchMethod(
      params("string"),
      (session, [name]) => new List(sortedEntries(mapAt(session, text(name))).map(([, value]) => value)),
    ),
  },
};

function executeTemplate(args: readonly Value[], session: Session): Value {
  const [name, data] = args;
  if (args.length < 1 || args.length > 2)
    return refuse(`executeTemplate: wrong number of arguments, expected 1 or 2, but got ${args.length}`);
  return session.executeTemplate(text(name), args.length === 2 ? data : undefined);
}

function plugin([command, ...args]: readonly Value[], session: Session): Value {
  const name = text(command);
  const { unknownVariables = [], runPlugin } = session.host;
  // The command inherits all variables, so it has to wait for the unknown ones.
  for (const variable of unknownVariables) session.variable(variable);
  const outcome = runPlugin(name, args as readonly string[]);
  if (outcome.problem === undefined) return outcome.stdout.trim();
  return refuse(
    `exec ${JSON.stringify(name)}: ${outcome.problem}\n\nstdout:\n\n${outcome.stdout}\n\nstderr:\n\n${outcome.stderr}`,
  );
}

const writeFlags = ["create-dest-dirs", "append", "newline"];

/**
 * Implements `writeToFile`. It only records the write in the session. The caller of `render` writes the file once
 * rendering has succeeded.
 */
function writeToFile(args: readonly Value[], session: Session): Value {
  const given = args as readonly string[];
  const [path = "", user = "", ownerGroup = "", mode = ""] = given;
  const flags = (given.length === 6 ? (given[4] as string) : "").split(",").filter((flag) => flag !== "");
  const content = given.at(-1) ?? "";
  if (given.length < 5 || given.length > 6)
    return refuse(`writeToFile: wrong number of arguments, expected 5 or 6, but got ${given.length}`);
  const unknown = flags.find((flag) => !writeFlags.includes(flag));
  if (unknown !== undefined) return refuse(`writeToFile: invalid flag ${JSON.stringify(unknown)}`);
  if (!/^[0-7]{1,12}$/.test(mode)) return refuse(`strconv.ParseUint: parsing ${JSON.stringify(mode)}: invalid syntax`);
  const problem = refusedOwner(session, user, ownerGroup);
  if (problem !== undefined) return refuse(problem);
  const write: FileWrite = {
    path,
    content: flags.includes("newline") && !content.endsWith("\n") ? `${content}\n` : content,
    user,
    group: ownerGroup,
    mode: Number.parseInt(mode, 8),
    createsFolders: flags.includes("create-dest-dirs"),
    appends: flags.includes("append"),
  };
  session.writes.push(write);
  return "";
}

function refusedOwner({ host }: Session, user: string, ownerGroup: string): string | undefined {
  return (
    (user === "" ? undefined : host.refuseOwner("user", user)) ??
    (ownerGroup === "" ? undefined : host.refuseOwner("group", ownerGroup))
  );
}

function timestamp(args: readonly Value[], { host }: Session): Value {
  if (args.length > 1) return refuse(`timestamp: wrong number of arguments, expected 0 or 1, but got ${args.length}`);
  const layout = args.length === 0 ? "2006-01-02T15:04:05Z07:00" : text(args[0]);
  return layout === "unix" ? String(Math.floor(host.nowMs / 1000)) : formatTime(utcMoment(host.nowMs), layout);
}

export const localFunctions: readonly TemplateFunction[] = [
  declare(
    "env",
    "string",
    "string",
    "a variable of the task's environment; empty if it is not set",
    ([name], session) => environment(session, name),
  ),
  declare(
    "mustEnv",
    "string",
    "string",
    "like env, but fails if the variable is empty or not set",
    ([name], session) => {
      const value = environment(session, name);
      return value === "" ? refuse(`required environment variable ${text(name)} is empty`) : value;
    },
  ),
  declare(
    "envOrDefault",
    "string; string",
    "string",
    "a variable of the task's environment, or the default if it is not set",
    ([name, other], session) => session.variable(text(name)) ?? other,
  ),
  declare(
    "scratch",
    "",
    "*template.Scratch",
    "stores values during a rendering: Key, Get, Set, SetX, MapSet, MapSetX, MapValues",
    (_, session) => new Struct(scratchType, {}, session),
  ),
  declare(
    "timestamp",
    "string...",
    "string",
    "the current time in UTC, formatted by a Go layout; `unix` gives seconds",
    timestamp,
  ),
  denied(
    "executeTemplate",
    "string; any...",
    "string",
    "renders a template that the source defines and returns its output",
    executeTemplate,
  ),
  denied("plugin", "string; string...", "string", "runs a command and returns its output", plugin),
  denied(
    "writeToFile",
    "string; string; string; string; string...",
    "string",
    "writes a file: path, user, group, mode, optional flags, content",
    writeToFile,
  ),
];
