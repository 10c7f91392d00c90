/** The names and versions under which the product appears, both its own and those that compatibility requires. */
export const product = {
  name: "drover",
  displayName: "Drover",
  version: "0.2.0",
  license: "Apache-2.0",
  /** Clients that ask for a Nomad version get this one (`attr.nomad.version` and the member tag `build`). */
  compatibleVersion: "2.0.6",
  compatibleName: "nomad",
  /** Environment variables are looked up with these prefixes in this order. The first one that is set wins. */
  environmentPrefixes: ["DROVER_", "NOMAD_"],
} as const;
