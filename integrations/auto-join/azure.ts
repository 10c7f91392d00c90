import { bearer, type Lookup, METADATA_TIMEOUT_MS, queryOf, refuse, refuseSettings, segment } from "./lookup.ts";

interface Page {
  readonly value: readonly {
    readonly tags?: Readonly<Record<string, string>>;
    readonly properties: { readonly ipConfigurations?: readonly { properties: { privateIPAddress?: string } }[] };
  }[];
  readonly nextLink?: string;
}

/**
 * Lists the private addresses of the network interfaces that have a tag, or that belong to a scale set:
 * https://learn.microsoft.com/rest/api/virtualnetwork/network-interfaces
 */
export async function* addresses(lookup: Lookup): AsyncGenerator<string | undefined> {
  const path = listPath(lookup);
  const api = lookup.environment["AZURE_RESOURCE_MANAGER_ENDPOINT"] ?? "https://management.azure.com";
  const subscription =
    lookup.setting("subscription_id", "ARM_SUBSCRIPTION_ID", "AZURE_SUBSCRIPTION_ID") ||
    (await metadata(lookup, "instance/compute/subscriptionId?api-version=2021-02-01&format=text"));
  const url = `${api}/subscriptions/${segment(subscription)}/${path}`;
  const name = lookup.setting("tag_name");
  for await (const { value } of lookup.linkedPages<Page>(
    url,
    bearer(await tokenFor(lookup, api)),
    (page) => page.nextLink,
  ))
    for (const { tags, properties } of value)
      if (name === "" || tags?.[name] === lookup.setting("tag_value"))
        yield* (properties.ipConfigurations ?? []).map((each) => each.properties.privateIPAddress);
}

function listPath(lookup: Lookup): string {
  const [name, value, group, set] = ["tag_name", "tag_value", "resource_group", "vm_scale_set"].map((key) =>
    lookup.setting(key),
  );
  if (name && value && !group && !set) return "providers/Microsoft.Network/networkInterfaces?api-version=2023-09-01";
  if (!group || !set || name || value)
    refuseSettings("set either tag_name and tag_value, or resource_group and vm_scale_set");
  const scaleSet = `resourceGroups/${segment(group)}/providers/Microsoft.Compute/virtualMachineScaleSets/${segment(set)}`;
  return `${scaleSet}/networkInterfaces?api-version=2018-10-01`;
}

/** Signs in as a service principal if there is a secret, and otherwise with the managed identity of the machine. */
async function tokenFor(lookup: Lookup, api: string): Promise<string> {
  const clientId = lookup.setting("client_id", "ARM_CLIENT_ID", "AZURE_CLIENT_ID");
  const secret = lookup.setting("secret_access_key", "ARM_CLIENT_SECRET", "AZURE_CLIENT_SECRET");
  if (secret === "") {
    const query = queryOf({ "api-version": "2018-02-01", resource: `${api}/`, client_id: clientId });
    return (JSON.parse(await metadata(lookup, `identity/oauth2/token?${query}`)) as { access_token: string })
      .access_token;
  }
  const tenant =
    lookup.setting("tenant_id", "ARM_TENANT_ID", "AZURE_TENANT_ID") || refuse("set tenant_id or ARM_TENANT_ID");
  const login = lookup.environment["AZURE_AUTHORITY_HOST"] ?? "https://login.microsoftonline.com";
  const form = {
    grant_type: "client_credentials",
    client_id: clientId,
    client_secret: secret,
    scope: `${api}/.default`,
  };
  return lookup.oauthToken(new URL(`/${segment(tenant)}/oauth2/v2.0/token`, login).href, form);
}

function metadata(lookup: Lookup, path: string): Promise<string> {
  const service = lookup.environment["AZURE_POD_IDENTITY_AUTHORITY_HOST"] ?? "http://169.254.169.254";
  return lookup.text(`${service}/metadata/${path}`, { headers: { metadata: "true" }, timeoutMs: METADATA_TIMEOUT_MS });
}
