import { nearest, ownMember } from "#core/base";
import { ANY, GoMap, type Method, NilPointer, Struct, typeName, type Value } from "../values/value.ts";
import type { Run } from "./frame.ts";

const MISSING = Symbol("missing");

export type MethodCall = (method: Method, name: string, self: Value) => Value;

/**
 * The value of a field or method. `isUntyped` says whether it came from a list or map whose elements have the type
 * `interface {}`; Go words some errors differently for such values.
 */
interface Found {
  readonly value: Value;
  readonly isUntyped: boolean;
}

function methodOf(receiver: Value, name: string): Method | undefined {
  if (receiver instanceof Struct) return ownMember(receiver.type.methods, name);
  return receiver instanceof GoMap ? ownMember(receiver.type.methods, name) : undefined;
}

/** Evaluates `receiver.name`. `call` calls a method, and `hasArgs` says whether the template passes arguments. */
export function fieldOf(
  run: Run,
  receiver: Value,
  name: string,
  isUntyped: boolean,
  hasArgs: boolean,
  call: MethodCall,
): Found {
  if (receiver === undefined) {
    if (run.session.failsOnMissingKey) run.fail(`nil data; no entry for key ${JSON.stringify(name)}`);
    return { value: undefined, isUntyped: false };
  }
  if (receiver === null) return run.fail(`nil pointer evaluating ${ANY}.${name}`);
  const method = methodOf(receiver, name);
  if (method !== undefined) return { value: call(method, name, receiver), isUntyped: false };
  const value = valueOf(run, receiver, name, hasArgs);
  if (value !== MISSING) return { value, isUntyped: receiver instanceof GoMap && receiver.type.element === ANY };
  return run.fail(
    `can't evaluate field ${name} in type ${isUntyped ? ANY : typeName(receiver)}`,
    nearField(receiver, name),
  );
}

/** Returns a hint that names a similar field or method, or lists all of them. */
function nearField(receiver: Value, name: string): string | undefined {
  if (!(receiver instanceof Struct)) return "only objects and maps have fields";
  const { fields, methods = {} } = receiver.type;
  const known = [...fields, ...Object.keys(methods)];
  const near = nearest(name, known);
  return near === undefined ? `expected one of ${known.join(", ")}` : `did you mean ${near}?`;
}

function valueOf(run: Run, receiver: Value, name: string, hasArgs: boolean): Value | typeof MISSING {
  if (receiver instanceof GoMap) {
    if (hasArgs) run.fail(`${name} is not a method but has arguments`);
    if (receiver.entries.has(name)) return receiver.entries.get(name);
    if (run.session.failsOnMissingKey) run.fail(`map has no entry for key ${JSON.stringify(name)}`);
    return zeroOf(receiver.type.element);
  }
  if (receiver instanceof Struct && receiver.type.fields.includes(name)) {
    if (hasArgs) run.fail(`${name} has arguments but cannot be invoked as function`);
    return receiver.values[name];
  }
  if (receiver instanceof NilPointer && receiver.fields.includes(name))
    return run.fail(`nil pointer evaluating ${receiver.type}.${name}`);
  return MISSING;
}

/** Returns the value that Go gives for a key that a map does not have. */
export function zeroOf(element: string): Value {
  if (element === "string") return "";
  if (element === "bool") return false;
  if (element === ANY) return null;
  return element.startsWith("*") || element.startsWith("[]") ? new NilPointer(element) : null;
}
