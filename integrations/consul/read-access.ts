import { err, ok, type Result } from "#core/base";
import { callJson } from "./call.ts";
import { seesAllServices } from "./catalogue.ts";
import type { Transport } from "./transport.ts";

/**
 * The part of Consul's catalogue that a token must be able to read. Instances of services belong to nodes, so reading
 * them requires reading nodes.
 */
export type ReadAccess = "nothing" | "nodes" | "everything";

const hint = "docs/mesh.md lists the rules that each command needs";

/**
 * Checks that the token may read the catalogue. Consul silently leaves out of its lists what a token may not read, so a
 * service without instances looks the same as one that is hidden. Two things are always in the catalogue: the agent's
 * own node and the service `consul`. If one of them is missing, the token lacks a rule.
 */
export async function checkReadAccess(transport: Transport, readAccess: ReadAccess): Promise<Result<void>> {
  if (readAccess === "nothing") return ok(undefined);
  const members = await callJson<readonly unknown[]>(transport, { method: "GET", path: "/agent/members" });
  if (!members.ok) return members;
  if (!members.value?.length)
    return err("denied", "the Consul token lacks node:read: it can see no nodes, and therefore no instances", { hint });
  if (readAccess === "nodes") return ok(undefined);
  const seesAll = await seesAllServices(transport);
  if (!seesAll.ok) return seesAll;
  if (seesAll.value) return ok(undefined);
  return err("denied", 'the Consul token lacks service:read for all services: it cannot see the service "consul"', {
    hint,
  });
}
