import { err, ok, type Result } from "#core/base";

export type GatewayKind = "ingress" | "terminating" | "mesh";

/** The settings of a gateway from the command line. */
export interface GatewayOptions {
  readonly kind: GatewayKind;
  /** The gateway's service name. It is also the name of its configuration entry and its identity in the mesh. */
  readonly service: string;
  readonly proxyId: string;
  readonly bindAddress: string;
  readonly bindPort: number | undefined;
  /** The address at which other datacenters reach a mesh gateway. */
  readonly wan: { readonly address: string; readonly port: number } | undefined;
  /** The service name under which mesh gateways are registered in all datacenters. */
  readonly gatewayService: string;
}

const kinds: readonly string[] = ["ingress", "terminating", "mesh"];

export function parseGatewayKind(text: string | undefined): Result<GatewayKind> {
  if (text !== undefined && kinds.includes(text)) return ok(text as GatewayKind);
  return err("invalid", `-kind ${JSON.stringify(text ?? "")} is not one of ${kinds.join(", ")}`, { field: "-kind" });
}

/** Reads `ADDRESS:PORT`. */
export function parsePlace(text: string, field: string): Result<{ readonly address: string; readonly port: number }> {
  const match = /^\[?([A-Za-z0-9.:-]+?)\]?:(\d+)$/.exec(text);
  const port = Number(match?.[2] ?? 0);
  if (match && port > 0 && port < 65_536) return ok({ address: match[1] as string, port });
  return err("invalid", `${field} ${JSON.stringify(text)} is not ADDRESS:PORT`, { field });
}
