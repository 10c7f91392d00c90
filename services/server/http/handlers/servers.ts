import { type Caller, permissionDenied } from "#core/acl";
import { failure, isUuid } from "#core/base";
import type { Store } from "#core/store";
import { credentialOf } from "#server/jobs";
import type { HttpPorts } from "../ports.ts";
import { failed, json, type Reply, text } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

const UUID_LENGTH = 36;
const DONE: Reply = { kind: "empty", status: 200 };

const join: Handler = async (request, { membership }) => {
  const addresses = request.queryAll("address");
  if (addresses.length === 0) return text("missing address to join", 400);
  const { count, errors } = await membership.join(addresses);
  const lines = errors.map((error) => `\t* ${error}\n`).join("");
  const summary = lines && `${errors.length} ${errors.length === 1 ? "error" : "errors"} occurred:\n${lines}\n`;
  return json(
    JSON.stringify({ num_joined: count, error: count === 0 ? summary : "", warning: count > 0 ? summary : "" }),
  );
};

const forceLeave: Handler = async (request, ports) => {
  const name = request.query("node");
  if (!name) return text("missing node to force leave", 400);
  if (mayBeDistant(name, ports) && !actsInAllRegions(request.caller, ports.state.store()))
    return failed(
      permissionDenied(
        `${JSON.stringify(name)} is no server of region "${ports.region}"; use a management token, or a global token in a region that shares its rules`,
      ),
    );
  await ports.membership.forceLeave(name, /^(1|t|true)$/i.test(request.query("prune") ?? ""));
  return DONE;
};

/** A name that this server does not know counts too, because the request is passed on to servers that may know it. */
function mayBeDistant(name: string, { membership, region }: HttpPorts): boolean {
  const distant = membership.wan?.members ?? [];
  return distant.length > 0 && (!name.endsWith(`.${region}`) || distant.some((member) => member.name === name));
}

/** A local management token counts, because it can take the authority for the shared rules anyway. */
function actsInAllRegions(caller: Caller, store: Store): boolean {
  if (caller.permissions.isManagement) return true;
  return store.sharing.row !== undefined && credentialOf(store, caller).kind !== "local";
}

const configuration: Handler = (_, { membership }) => {
  const servers = membership.servers().map(({ id, address, suffrage }) => ({
    ID: id,
    Node: membership.memberOf(id)?.name ?? "(unknown)",
    Address: address,
    Leader: id === membership.leaderId,
    Voter: suffrage === "voter",
    RaftProtocol: "3",
  }));
  // Nomad always reports the index 0 here.
  return json(JSON.stringify({ Servers: servers, Index: 0 }));
};

const removePeer: Handler = async (request, { membership }) => {
  if (request.query("address") !== undefined)
    return text("Removing a peer by address is not supported in the current raft protocol version", 400);
  const id = request.query("id");
  if (!id) return text("Must specify the peer's ID to remove", 400);
  if (!membership.servers().some((server) => server.id === id)) return failed(failure("invalid", notFound("id", id)));
  const removed = await membership.removePeer(id);
  return removed.ok ? DONE : failed(removed.failure);
};

const transfer: Handler = async (request, { membership }) => {
  const [id = "", address = ""] = [request.query("id"), request.query("address")];
  if (!id && !address) return text("must specify id or address", 400);
  if (id && address) return text("must specify either id or address", 400);
  if (id && !isUuid(id))
    return text(
      `id must be a uuid: uuid ${id.length === UUID_LENGTH ? "is malformed" : "string is wrong length"}`,
      400,
    );
  const target = membership.servers().find((server) => server.id === id || server.address === address);
  if (!target) return text(id ? notFound("id", id) : notFound("address", address), 400);
  const from = { Address: membership.leaderAddress(), ID: membership.leaderId };
  const isLeader = target.id === from.ID;
  const transferred = isLeader ? undefined : await membership.transferLeadership(target.id);
  if (transferred?.ok === false) return failed(transferred.failure);
  return json(
    JSON.stringify({ From: from, To: { Address: target.address, ID: target.id }, Noop: isLeader, Err: null }),
  );
};

function notFound(field: string, value: string): string {
  return `${field} ${JSON.stringify(value)} was not found in the Raft configuration`;
}

export const serverHandlers = {
  "agent.join": join,
  "agent.forceLeave": forceLeave,
  "raft.configuration": configuration,
  "raft.configuration.write": () => ({ kind: "empty", status: 405 }),
  "raft.removePeer": removePeer,
  "raft.transfer": transfer,
  "raft.unknown": () => text("Invalid method", 404),
} satisfies Partial<Handlers>;
