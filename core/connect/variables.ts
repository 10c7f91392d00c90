import { proxiesIn } from "#core/model";
import { adminPlaceOf, type ConnectFrom, upstreamsOf } from "./definition.ts";

/** Returns the variables that tell the tasks of a group where their upstreams and proxies listen. */
export function connectVariables(from: Omit<ConnectFrom, "nodeAddress">): Record<string, string> {
  const env: Record<string, string> = {};
  for (const { service, task } of proxiesIn(from.group)) {
    const admin = adminPlaceOf(from.group, task);
    if (admin) env[`NOMAD_ENVOY_ADMIN_ADDR_${suffixOf(from.text(service.name))}`] = `${admin.address}:${admin.port}`;
    for (const { service: name, bindAddress: ip, bindPort: port } of upstreamsOf(service, from)) {
      env[`NOMAD_UPSTREAM_IP_${suffixOf(name)}`] = ip;
      env[`NOMAD_UPSTREAM_PORT_${suffixOf(name)}`] = String(port);
      env[`NOMAD_UPSTREAM_ADDR_${suffixOf(name)}`] = ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`;
    }
  }
  return env;
}

function suffixOf(service: string): string {
  return service.replaceAll(/\W/g, "_");
}
