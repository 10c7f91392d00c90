import type { Caller } from "#core/acl";
import { parseUnsigned } from "#core/api";
import { err, failure, ok, type Result } from "#core/base";
import { type StoredVariable, Variable } from "#core/model";
import { empty } from "#core/schema";
import { shownVariable } from "#core/variables";
import { encodeJson } from "#core/wire";
import type { VariableWrite } from "#server/variables";
import { redactedVariable } from "../access/redaction.ts";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, text, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { required, withFlags } from "./handler.ts";

const LOCK_OPERATIONS = ["lock-acquire", "lock-renew", "lock-release"] as const;
const LOCKED_HINT = "the variable is locked by somebody else, or your lock has ended";

interface Target {
  readonly caller: Caller;
  readonly namespace: string;
  readonly path: string;
  readonly checkIndex: number | null;
  readonly lockOperation: (typeof LOCK_OPERATIONS)[number] | undefined;
}

export function pathOf({ params }: ApiRequest): Result<string> {
  return required(params["path"], "missing variable path", "path");
}

export async function decryptedJson(stored: StoredVariable, { variables }: HttpPorts): Promise<Result<string>> {
  const variable = await variables.decrypt(stored);
  return variable.ok ? ok(encodeJson(Variable, variable.value)) : variable;
}

function targetOf(request: ApiRequest): Result<Target> {
  const path = pathOf(request);
  if (!path.ok) return path;
  const [lockOperation, another] = LOCK_OPERATIONS.filter((name) => request.query(name) !== undefined);
  if (another) return err("bad_request", "multiple lock operations");
  const cas = request.query("cas");
  if (cas && lockOperation) return err("bad_request", "CAS can't be used with lock operations");
  const checkIndex = cas ? parseUnsigned(cas) : null;
  if (checkIndex === undefined)
    return err("bad_request", `can not parse cas: strconv.ParseUint: parsing ${JSON.stringify(cas)}: invalid syntax`);
  return ok({ caller: request.caller, namespace: request.namespace, path: path.value, checkIndex, lockOperation });
}

export const putVariable = withFlags(targetOf, async (request, ports, named) => {
  const body = decodeBody(Variable, request.body);
  if (!body.ok) return failed(body.failure);
  const target = { ...named, namespace: request.namedNamespace ?? (body.value.namespace || named.namespace) };
  const sent = { ...body.value, namespace: target.namespace, path: target.path };
  if (target.lockOperation === "lock-acquire") return replyTo(await ports.variables.acquire(sent), target, ports);
  if (target.lockOperation) return renewOrRelease(sent.lock?.id ?? "", target, ports);
  if (Object.keys(sent.items ?? {}).length === 0) return text("variable missing required Items object", 400);
  const written = await ports.variables.put(sent, target.checkIndex);
  if (!written.ok || written.value.kind !== "changed" || !written.value.variable || !mayRead(target))
    return replyTo(written, target, ports);
  // The response uses the items from the request, so the stored ones do not have to be decrypted.
  const shown = { ...shownVariable(written.value.variable), items: sent.items };
  return json(encodeJson(Variable, shown), writeHeaders(written.value.index));
});

export const deleteVariable = withFlags(targetOf, async (_request, ports, target) =>
  replyTo(await ports.variables.delete(target.namespace, target.path, target.checkIndex), target, ports),
);

async function renewOrRelease(lockId: string, target: Target, ports: HttpPorts): Promise<Reply> {
  const { namespace, path, lockOperation } = target;
  if (lockId === "")
    return failed(failure("invalid", "1 error occurred:\n\t* missing lock ID\n\n", { field: "Lock.ID" }));
  if (lockOperation === "lock-release")
    return replyTo(await ports.variables.release(namespace, path, lockId), target, ports);
  const renewed = ports.variables.locks.renew(namespace, path, lockId);
  return renewed.ok ? json(metadataJson(renewed.value)) : failed(renewed.failure);
}

/**
 * Returns the reply to a write. As in Nomad's API, a conflict is answered with a variable as JSON, but with the content
 * type of plain text.
 */
async function replyTo(written: Result<VariableWrite>, target: Target, ports: HttpPorts): Promise<Reply> {
  if (!written.ok) {
    const reply = failed(written.failure);
    return { ...reply, headers: { ...reply.headers, ...writeHeaders(0) } };
  }
  const { kind, variable, index } = written.value;
  const headers = writeHeaders(index);
  if (kind === "locked")
    return text(blankJson(target), 409, {
      "X-Drover-Hint": LOCKED_HINT,
      ...(!target.lockOperation && writeHeaders(0)),
    });
  if (!variable)
    return kind === "outdated" ? text(blankJson(target), 409, headers) : { kind: "empty", status: 204, headers };
  if (target.lockOperation === "lock-release") return json(metadataJson(variable), headers);
  if (kind === "outdated")
    return text(await readableJson(redactedVariable(variable, target.caller), target, ports), 409, headers);
  return json(await readableJson(variable, target, ports), headers);
}

/**
 * Returns the variable with its items, or only its metadata if the caller may not read them or their key is lost.
 * Neither case is an error, because the caller must still learn the outcome of its write.
 */
async function readableJson(stored: StoredVariable, target: Target, ports: HttpPorts): Promise<string> {
  if (!mayRead(target)) return metadataJson(stored);
  const decrypted = await decryptedJson(stored, ports);
  return decrypted.ok ? decrypted.value : metadataJson(stored);
}

function mayRead({ caller, namespace, path }: Target): boolean {
  return caller.permissions.onVariable(namespace, path, "read");
}

function metadataJson(stored: StoredVariable): string {
  return encodeJson(Variable, shownVariable(stored));
}

function blankJson({ namespace, path }: Target): string {
  return encodeJson(Variable, empty(Variable, { namespace, path }));
}
