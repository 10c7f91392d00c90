import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { systemTimers } from "#cli/platform";
import { defaultArtifactSettings, Downloader, parseSource } from "#client/artifact";
import { component, type Minio, minioKeys, startMinio } from "#test/support";

const minio = component("minio");
const { accessKeyId, secretAccessKey } = minioKeys;
const keys = { aws_access_key_id: accessKeyId, aws_access_key_secret: secretAccessKey };
const PUBLIC = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::bucket/public" };
let folder: string;
let address: string;
let server: Minio;

async function startServer(): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), "drover-buckets-"));
  server = await startMinio(minio ?? "", folder);
  address = server.address;
  const put = (path: string, body: string): Promise<Response> => server.send(path, { method: "PUT", body });
  for (const key of ["site/index", "site/deep/a & b", "site-old", "public"]) await put(`/${key}`, key);
  await put("?policy", JSON.stringify({ Version: "2012-10-17", Statement: [PUBLIC] }));
}

/** Returns the downloaded files with their contents, or the reason for the failure. */
async function download(written: string, options = {}, env = {}): Promise<string[] | string> {
  const source = parseSource(written, options);
  if (!source.ok) return source.failure.message;
  const root = mkdtempSync(join(folder, "task-"));
  const downloader = new Downloader({ ...defaultArtifactSettings, allowsLoopback: true, env }, systemTimers);
  const wanted = { source: source.value, mode: "any", headers: {}, isInsecure: false, owner: undefined, scratch: "" };
  const done = await downloader.get(
    { namespace: "default", jobId: "job" },
    { ...wanted, root, destination: root },
    new AbortController().signal,
    () => undefined,
  );
  if (!done.ok) return done.failure.message;
  const names = readdirSync(root, { recursive: true, encoding: "utf8" }).filter((name) => name !== "deep");
  return names.sort().map((name) => `${name}: ${readFileSync(join(root, name), "utf8")}`);
}

describe.skipIf(minio === undefined).concurrent("a bucket of a real S3 server", () => {
  beforeAll(startServer);
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });

  test("serves a folder if the job supplies credentials", async () => {
    expect(await download(`s3::${address}/bucket/site`, keys)).toEqual([
      "deep/a & b: site/deep/a & b",
      "index: site/index",
    ]);
  });

  test("gets the node's credentials only if AWS_ENDPOINT_URL names the server", async () => {
    const env = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
    expect(await download(`s3::${address}/bucket/site/index`, {}, env)).toContain("403");
    const trusting = { ...env, AWS_ENDPOINT_URL: address };
    expect(await download(`s3::${address}/bucket/site/index`, {}, trusting)).toEqual(["index: site/index"]);
  });

  test("refuses a wrong secret", async () => {
    expect(await download(`s3::${address}/bucket/site/index`, { ...keys, aws_access_key_secret: "x" })).toContain(
      "403",
    );
  });

  test("serves a gcs:: source, and is not sent the node's Google token", async () => {
    const env = { GOOGLE_OAUTH_ACCESS_TOKEN: "only for Google" };
    expect(await download(`gcs::${address}/storage/v1/bucket/public`, {}, env)).toEqual(["public: public"]);
  });
});
