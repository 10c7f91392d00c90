import type { IngressSnapshot, MeshGatewaySnapshot, TerminatingSnapshot } from "./gateway-snapshot.ts";
import { type Resource, resourcesOf } from "./resources/build.ts";
import { ingressResources } from "./resources/gateways/ingress.ts";
import { meshGatewayResources } from "./resources/gateways/mesh.ts";
import { terminatingResources } from "./resources/gateways/terminating.ts";
import type { ProxySnapshot } from "./snapshot.ts";

/** The complete input for the configuration of a proxy of any kind. */
export type MeshSnapshot =
  | ({ readonly kind: "connect-proxy" } & ProxySnapshot)
  | ({ readonly kind: "ingress-gateway" } & IngressSnapshot)
  | ({ readonly kind: "terminating-gateway" } & TerminatingSnapshot)
  | ({ readonly kind: "mesh-gateway" } & MeshGatewaySnapshot);

export function meshResources(snapshot: MeshSnapshot): Resource[] {
  switch (snapshot.kind) {
    case "connect-proxy":
      return resourcesOf(snapshot);
    case "ingress-gateway":
      return ingressResources(snapshot);
    case "terminating-gateway":
      return terminatingResources(snapshot);
    case "mesh-gateway":
      return meshGatewayResources(snapshot);
  }
}
