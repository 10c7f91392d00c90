import { existsSync } from "node:fs";
import { type Lookup, METADATA_TIMEOUT_MS, segment } from "./lookup.ts";

export type AwsCredentials = Readonly<Record<"accessKeyId" | "secretAccessKey" | "sessionToken", string>>;

/** Takes the credentials from the string, the environment, the shared file, the container or the instance. */
export async function awsCredentials(lookup: Lookup): Promise<AwsCredentials> {
  return (
    credentialsIn((key) => lookup.setting(key)) ??
    credentialsIn((key) => lookup.environment[`AWS_${key.toUpperCase()}`]) ??
    (await fromSharedFile(lookup)) ??
    fromRole(lookup)
  );
}

/** Reads credentials from one source. Sources are never mixed, because a session token is valid only with its key. */
function credentialsIn(read: (key: string) => string | undefined): AwsCredentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken = ""] = ["access_key_id", "secret_access_key", "session_token"].map(
    read,
  );
  return accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey, sessionToken } : undefined;
}

async function fromSharedFile(lookup: Lookup): Promise<AwsCredentials | undefined> {
  const { AWS_SHARED_CREDENTIALS_FILE: path = lookup.homePath(".aws/credentials"), AWS_PROFILE: name = "default" } =
    lookup.environment;
  if (!existsSync(path)) return undefined;
  const profile = (await lookup.file(path)).split(/^\[/m).find((section) => section.startsWith(`${name}]`));
  return credentialsIn((key) => new RegExp(`^aws_${key}\\s*=\\s*(\\S+)`, "m").exec(profile ?? "")?.[1]);
}

async function fromRole(lookup: Lookup): Promise<AwsCredentials> {
  const answer = (await fromContainer(lookup)) ?? (await fromInstance(lookup));
  const role = JSON.parse(answer) as Record<"AccessKeyId" | "SecretAccessKey" | "Token", string>;
  return { accessKeyId: role.AccessKeyId, secretAccessKey: role.SecretAccessKey, sessionToken: role.Token };
}

async function fromContainer(lookup: Lookup): Promise<string | undefined> {
  const variable = (name: string): string | undefined => lookup.environment[`AWS_CONTAINER_${name}`];
  const [path, tokenFile] = [variable("CREDENTIALS_RELATIVE_URI"), variable("AUTHORIZATION_TOKEN_FILE")];
  const url = path ? `http://169.254.170.2${path}` : variable("CREDENTIALS_FULL_URI");
  if (!url) return undefined;
  const authorization = tokenFile ? (await lookup.file(tokenFile)).trim() : variable("AUTHORIZATION_TOKEN");
  return lookup.text(url, { headers: authorization ? { authorization } : {}, timeoutMs: METADATA_TIMEOUT_MS });
}

async function fromInstance(lookup: Lookup): Promise<string> {
  const role = await instanceMetadata(lookup, "iam/security-credentials/");
  return instanceMetadata(lookup, `iam/security-credentials/${segment(role.trim())}`);
}

/**
 * Reads a value from the instance metadata service, with version 2 of its protocol:
 * https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/configuring-instance-metadata-service.html
 */
export async function instanceMetadata(lookup: Lookup, path: string): Promise<string> {
  const service = lookup.environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] ?? "http://169.254.169.254";
  const ask = (method: string, resource: string, headers: Record<string, string>): Promise<string> =>
    lookup.text(new URL(`/latest/${resource}`, service).href, { method, headers, timeoutMs: METADATA_TIMEOUT_MS });
  const token = await ask("PUT", "api/token", { "x-aws-ec2-metadata-token-ttl-seconds": "60" });
  return ask("GET", `meta-data/${path}`, { "x-aws-ec2-metadata-token": token });
}
