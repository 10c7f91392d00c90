import { bearer, type Lookup, queryOf, refuse } from "./lookup.ts";

interface Page {
  readonly droplets: readonly {
    readonly region: { readonly slug: string };
    readonly networks: { readonly v4?: readonly { readonly type: string; readonly ip_address: string }[] };
  }[];
  readonly links?: { readonly pages?: { readonly next?: string } };
}

/** Lists the private addresses of droplets: https://docs.digitalocean.com/reference/api/ */
export async function* addresses(lookup: Lookup): AsyncGenerator<string | undefined> {
  const token =
    lookup.setting("api_token", "DIGITALOCEAN_TOKEN", "DIGITALOCEAN_ACCESS_TOKEN") ||
    refuse("set api_token or DIGITALOCEAN_TOKEN");
  const api = lookup.environment["DIGITALOCEAN_API_URL"] ?? "https://api.digitalocean.com";
  const url = `${api}/v2/droplets?${queryOf({ tag_name: lookup.setting("tag_name"), per_page: "200" })}`;
  for await (const { droplets } of lookup.linkedPages<Page>(url, bearer(token), ({ links }) => links?.pages?.next))
    for (const { region, networks } of droplets)
      if (["", region.slug].includes(lookup.setting("region")))
        yield networks.v4?.find(({ type }) => type === "private")?.ip_address;
}
