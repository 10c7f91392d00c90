/**
 * This file builds the names under which services and datacenters identify themselves in a service mesh. With
 * Consul, the namespace is always `default`. The native mesh uses the namespaces of the region.
 */

/**
 * Returns a service's name as Consul writes it into certificates. Consul percent-encodes the name like the path of a
 * URL: letters, digits and `-_.~$&+,:;=@` stay, and every other character is replaced by its UTF-8 bytes. Rules that
 * match certificates must use this form.
 */
export function certificateName(service: string): string {
  return encodeURIComponent(service)
    .replace(/%(?:24|26|2B|2C|3A|3B|3D|40)/g, decodeURIComponent)
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Returns the SPIFFE URI in a service's certificate. */
export function serviceUri(trustDomain: string, datacenter: string, service: string, namespace = "default"): string {
  return `spiffe://${trustDomain}/ns/${namespace}/dc/${datacenter}/svc/${certificateName(service)}`;
}

/** Returns the TLS server name (SNI) of a whole datacenter, by which mesh gateways reach each other. */
export function datacenterSni(trustDomain: string, datacenter: string): string {
  return `${datacenter}.internal.${trustDomain}`;
}

export function serviceSni(
  trustDomain: string,
  datacenter: string,
  service: string,
  subset = "",
  namespace = "default",
): string {
  return `${subset === "" ? "" : `${subset}.`}${service}.${namespace}.${datacenter}.internal.${trustDomain}`;
}
