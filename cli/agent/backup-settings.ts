import { resolve } from "node:path";
import { err, ok, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { BucketDestination, FolderDestination, type ScheduleOptions } from "#server/backup";

type Block = NonNullable<AgentSettings["snapshots"]>;
type Environment = Readonly<Record<string, string | undefined>>;

/** Returns undefined if the configuration asks for no periodic snapshots. */
export function scheduleOptions({ snapshots }: AgentSettings, env: Environment): Result<ScheduleOptions | undefined> {
  if (!snapshots) return ok(undefined);
  const { interval: intervalMs = 3_600_000, retain = 30, path = "", s3 } = snapshots;
  if (intervalMs < 1000) return invalid("snapshots.interval", "must be at least 1s");
  if (retain < 0) return invalid("snapshots.retain", "must be positive, or 0 to keep all snapshots");
  if ((path === "") === (s3 === undefined)) return invalid("snapshots", "needs either a path or an s3 block");
  const destination = s3 ? bucketOf(s3, env) : ok(new FolderDestination(resolve(path)));
  return destination.ok ? ok({ intervalMs, retain, destination: destination.value }) : destination;
}

function bucketOf(s3: NonNullable<Block["s3"]>, env: Environment): Result<BucketDestination> {
  const { bucket = "", prefix = "", region = env["AWS_REGION"] ?? "us-east-1" } = s3;
  const { endpoint = `https://s3.${region}.amazonaws.com` } = s3;
  const [accessKeyId, secretAccessKey, sessionToken = ""] = s3.access_key_id
    ? [s3.access_key_id, s3.secret_access_key]
    : [env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"], env["AWS_SESSION_TOKEN"]];
  if (!/^[\w.-]+$/.test(bucket)) return invalid("snapshots.s3.bucket", "must be the name of a bucket");
  if (!/^https?:\/\/[^@?#]+$/.test(endpoint) || !URL.canParse(endpoint))
    return invalid("snapshots.s3.endpoint", "must be an address such as https://minio.example.com");
  if (!accessKeyId || !secretAccessKey)
    return invalid("snapshots.s3", "needs access_key_id and secret_access_key, or the same AWS_ environment variables");
  const url = `${endpoint.replace(/\/$/, "")}/${bucket}/`;
  const folder = `${prefix}/`.replaceAll(/\/+/g, "/").replace(/^\//, "");
  return ok(new BucketDestination({ url, folder, signing: { region, accessKeyId, secretAccessKey, sessionToken } }));
}

function invalid(field: string, rule: string): Result<never> {
  return err("invalid", `${field} ${rule}`, { field, hint: "docs/snapshots.md has an example" });
}
