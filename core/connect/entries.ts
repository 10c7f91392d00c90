import { consulClusterOf, type ConsulGateway, type Job } from "#core/model";

/** The configuration entry of a gateway, with the field names of Consul's API. */
export interface GatewayEntry {
  /** Whether the gateway belongs to the native mesh, so that the cluster and the namespace of Consul do not apply. */
  readonly isNative: boolean;
  readonly cluster: string;
  readonly namespace: string;
  readonly entry: { readonly Kind: string; readonly Name: string };
}

/** Returns the entries that the ingress and terminating gateways of a job describe. */
export function gatewayEntries(job: Job): GatewayEntry[] {
  return (job.taskGroups ?? []).flatMap((group) =>
    (group.services ?? []).flatMap((service) => {
      const settings = service.connect?.gateway && settingsOf(service.connect.gateway);
      if (!settings) return [];
      const place = { cluster: consulClusterOf(group, undefined, service), namespace: group.consul?.namespace ?? "" };
      return [{ ...place, isNative: service.provider === "nomad", entry: { ...settings, Name: service.name } }];
    }),
  );
}

function settingsOf({ ingress, terminating }: ConsulGateway) {
  if (ingress) {
    const listeners = (ingress.listeners ?? []).map(({ port, protocol, services }) => ({
      Port: port,
      Protocol: protocol,
      Services: (services ?? []).map(({ name, hosts }) => ({ Name: name, Hosts: hosts ?? [] })),
    }));
    return { Kind: "ingress-gateway", Listeners: listeners };
  }
  const services = terminating?.services?.map(({ name, caFile, certFile, keyFile, sni }) => ({
    Name: name,
    CAFile: caFile,
    CertFile: certFile,
    KeyFile: keyFile,
    SNI: sni,
  }));
  return services && { Kind: "terminating-gateway", Services: services };
}
