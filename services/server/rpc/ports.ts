import type { Identities } from "#server/keyring";
import type { Nodes } from "#server/nodes";

/** The requests that nodes may send to a server. */
export type NodesPort = Pick<Nodes, "register" | "heartbeat" | "renew" | "report" | "watch">;

export type IdentitiesPort = Pick<Identities, "sign" | "admit">;
