import { existsSync } from "node:fs";
import { importPKCS8, SignJWT } from "jose";
import {
  bearer,
  type CloudRequest,
  type Lookup,
  METADATA_TIMEOUT_MS,
  queryOf,
  refuse,
  refuseSettings,
  segment,
} from "./lookup.ts";

const SCOPE = "https://www.googleapis.com/auth/compute.readonly";
const TOKEN_URL = "https://oauth2.googleapis.com/token";

interface Instance {
  readonly tags?: { readonly items?: readonly string[] };
  readonly labels?: Readonly<Record<string, string>>;
  readonly networkInterfaces?: readonly { readonly networkIP?: string }[];
}

type Credentials = Readonly<
  Record<"type" | "client_email" | "private_key" | "client_id" | "client_secret" | "refresh_token", string> &
    Partial<Record<"project_id" | "token_uri", string>>
>;

/** Lists the private addresses of instances: https://cloud.google.com/compute/docs/reference/rest/v1/instances */
export async function* addresses(lookup: Lookup): AsyncGenerator<string | undefined> {
  const [tag, key, value] = [lookup.setting("tag_value"), lookup.setting("label_key"), lookup.setting("label_value")];
  if ((!tag && !key) || !key !== !value) refuseSettings("set tag_value, or label_key and label_value");
  const credentials = await credentialsOf(lookup);
  const project =
    lookup.setting("project_name", "GOOGLE_CLOUD_PROJECT") ||
    credentials?.project_id ||
    (await metadata(lookup, "project/project-id"));
  const request = bearer(await tokenOf(lookup, credentials));
  const api =
    lookup.environment["CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE"] ?? "https://compute.googleapis.com/compute/v1/";
  for await (const instance of instancesOf(lookup, `${api}projects/${segment(project)}`, request))
    if ((!tag || instance.tags?.items?.includes(tag)) && (!key || instance.labels?.[key] === value))
      yield instance.networkInterfaces?.[0]?.networkIP;
}

/**
 * Lists the running instances in the zones that match `zone_pattern`. The pattern is sent to Google as a filter, so
 * that no caller can make the agent run a slow regular expression.
 */
async function* instancesOf(lookup: Lookup, project: string, request: CloudRequest): AsyncGenerator<Instance> {
  const pattern = lookup.setting("zone_pattern");
  const running = 'status = "RUNNING"';
  if (pattern === "") {
    type Zones = Record<string, { instances?: Instance[] }>;
    for await (const zones of pages<Zones>(lookup, `${project}/aggregated/instances`, running, request))
      yield* Object.values(zones).flatMap(({ instances }) => instances ?? []);
    return;
  }
  for await (const zones of pages<{ name: string }[]>(lookup, `${project}/zones`, `name eq ${pattern}`, request))
    for (const { name } of zones)
      for await (const instances of pages<Instance[]>(
        lookup,
        `${project}/zones/${segment(name)}/instances`,
        running,
        request,
      ))
        yield* instances;
}

async function* pages<T>(lookup: Lookup, url: string, filter: string, request: CloudRequest): AsyncGenerator<T> {
  let pageToken = "";
  do {
    const page = await lookup.json<{ items?: T; nextPageToken?: string }>(
      `${url}?${queryOf({ filter, pageToken })}`,
      request,
    );
    if (page.items) yield page.items;
    pageToken = page.nextPageToken ?? "";
  } while (pageToken !== "");
}

/** Finds the credentials in the order of https://cloud.google.com/docs/authentication/application-default-credentials */
async function credentialsOf(lookup: Lookup): Promise<Credentials | undefined> {
  const usual = lookup.homePath(".config/gcloud/application_default_credentials.json");
  const path = lookup.setting("credentials_file", "GOOGLE_APPLICATION_CREDENTIALS") || (existsSync(usual) && usual);
  return path ? (JSON.parse(await lookup.file(path)) as Credentials) : undefined;
}

async function tokenOf(lookup: Lookup, credentials: Credentials | undefined): Promise<string> {
  if (!credentials)
    return (JSON.parse(await metadata(lookup, "instance/service-accounts/default/token")) as { access_token: string })
      .access_token;
  const { type, client_id, client_secret, refresh_token, token_uri: url = TOKEN_URL } = credentials;
  if (type === "authorized_user")
    return lookup.oauthToken(url, { grant_type: "refresh_token", client_id, client_secret, refresh_token });
  if (type !== "service_account") refuse("the credentials file belongs neither to a service account nor to a user");
  const assertion = await new SignJWT({ scope: SCOPE, iss: credentials.client_email, aud: url })
    .setProtectedHeader({ alg: "RS256", typ: "JWT" })
    .setIssuedAt()
    .setExpirationTime("10m")
    .sign(await importPKCS8(credentials.private_key, "RS256"));
  return lookup.oauthToken(url, { grant_type: "urn:ietf:params:oauth:grant-type:jwt-bearer", assertion });
}

function metadata(lookup: Lookup, path: string): Promise<string> {
  const host = lookup.environment["GCE_METADATA_HOST"] ?? "169.254.169.254";
  const request = { headers: { "metadata-flavor": "Google" }, timeoutMs: METADATA_TIMEOUT_MS };
  return lookup.text(`http://${host}/computeMetadata/v1/${path}`, request);
}
