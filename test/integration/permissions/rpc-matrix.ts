import { randomUUID } from "node:crypto";
import { orThrow, Secret } from "#core/base";
import { AllocationReport } from "#core/model";
import { CallUp, DiskRequest, methods, type NodeUp, type WireFailure } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { TOKEN_HEADER } from "./api.ts";
import type { Caller } from "./callers.ts";
import { GOSSIP_KEY, newNode, type Region } from "./region.ts";
import { callAsNode, exchange, isAcceptedAsServer } from "./rpc.ts";

/** Presents a secret in a call, and returns whether the call was allowed. */
type Attempt = (secret: string) => Promise<boolean>;
/**
 * The names of all RPC methods and node stream calls. They are derived from the protocol, so after one is added, this
 * file does not compile until `rowsOf` has a row for it.
 */
type CallName =
  | Exclude<keyof typeof methods, "nodeStream">
  | { [K in keyof NodeUp]: null extends NodeUp[K] ? K : never }[keyof NodeUp];
type RpcRows = Record<CallName | "join" | "signForTask", readonly [allowed: RegExp, attempt: Attempt]>;

const OWNER = /^the node itself$/;
const ANYBODY = /./;
const NOBODY = /^$/;

function hasSucceeded({ failure }: { readonly failure: WireFailure | null }): boolean {
  if (failure && !/secret|introduction/i.test(failure.message)) throw new Error(failure.message);
  return failure === null;
}

/**
 * Returns, for each RPC, a pattern for the names of the allowed callers, and a way to try the call. A call on behalf of
 * a node needs the secret of that node, with or without access control. No token can replace it.
 */
function rowsOf({ silentNode: node, ports, hasAccessControl }: Region, allocId: string): RpcRows {
  const port = ports.server.rpc;
  const as = (secret: string) => ({ nodeId: node.id, secretId: new Secret(secret) });
  const call = async (message: Partial<NodeUp>) => hasSucceeded(await callAsNode(port, message));
  const reports = [empty(AllocationReport, { id: allocId, clientStatus: "pending" })];
  const disk: Attempt = async (secretId) => {
    const request = encodeBinary(
      DiskRequest,
      empty(DiskRequest, { nodeId: node.id, secretId, heldIds: [randomUUID()] }),
    );
    return hasSucceeded(orThrow(decodeBinary(CallUp, await exchange(port, methods.disk, request))));
  };
  const nodeCall: Attempt = async (requestId) =>
    (await exchange(port, methods.nodeCall, encodeBinary(CallUp, empty(CallUp, { requestId })))).length > 0;
  const http: Attempt = async (token) => {
    const request = `GET /v1/nodes HTTP/1.1\r\nHost: localhost\r\n${TOKEN_HEADER}: ${token}\r\n\r\n`;
    return (await exchange(port, methods.http, Buffer.from(request))).includes("HTTP/1.1 200");
  };
  return {
    join: [
      hasAccessControl ? /^introduction token$/ : ANYBODY,
      (introductionToken) => call({ register: newNode("spare"), introductionToken }),
    ],
    register: [
      OWNER,
      (secret) => call({ register: { ...node, secretId: new Secret(secret) }, introductionToken: secret }),
    ],
    heartbeat: [OWNER, (secret) => call({ heartbeat: { credentials: as(secret), status: "ready" } })],
    reports: [OWNER, (secret) => call({ reports: { credentials: as(secret), reports } })],
    watch: [OWNER, (secret) => call({ watch: as(secret) })],
    sign: [OWNER, (secret) => call({ sign: { credentials: as(secret), workload: null } })],
    signForTask: [
      OWNER,
      (secret) => call({ sign: { credentials: as(secret), workload: { allocId, task: "main", name: "api" } } }),
    ],
    disk: [OWNER, disk],
    peer: [/^another server$/, (key) => isAcceptedAsServer(port, [key, GOSSIP_KEY])],
    nodeCall: [NOBODY, nodeCall],
    http: [hasAccessControl ? /^management$/ : ANYBODY, http],
  };
}

/** Tries every RPC with the secret of every caller. `allocId` must name an allocation on `region.silentNode`. */
export async function tryRpcs(
  region: Region,
  allocId: string,
  callers: readonly Caller[],
): Promise<{ cells: number; surprises: string[] }> {
  const secrets = new Map(
    callers.map(({ name, credentials }) => [name, Object.values(credentials)[0]?.split(":").at(-1) ?? ""]),
  );
  secrets.set("the node itself", region.silentNode.secretId.reveal("authenticate"));
  secrets.set("another server", GOSSIP_KEY);
  const rows = Object.entries(rowsOf(region, allocId));
  const surprises: string[] = [];
  for (const [call, [allowed, attempt]] of rows)
    for (const [name, secret] of secrets)
      if ((await attempt(secret)) !== allowed.test(name))
        surprises.push(`${call} should be ${allowed.test(name) ? "allowed" : "denied"} for ${name}`);
  return { cells: rows.length * secrets.size, surprises };
}
