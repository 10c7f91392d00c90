import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { until } from "./agent-process.ts";
import { freeTcpPorts } from "./free-ports.ts";

export const minioKeys = { accessKeyId: "tester", secretAccessKey: "a-test-password" };

export interface Minio {
  readonly address: string;
  /** Sends a signed request. The path begins after the name of the bucket. */
  send(path: string, init?: RequestInit): Promise<Response>;
  stop(): Promise<unknown>;
}

/** Starts a real S3 server with an empty bucket whose name is `bucket`. */
export async function startMinio(program: string, folder: string): Promise<Minio> {
  const { AwsClient } = await import("aws4fetch");
  const host = `127.0.0.1:${(await freeTcpPorts(1))[0]}`;
  const root = { MINIO_ROOT_USER: minioKeys.accessKeyId, MINIO_ROOT_PASSWORD: minioKeys.secretAccessKey };
  const env = { HOME: folder, MINIO_BROWSER: "off", MINIO_UPDATE: "off", ...root };
  const server = spawn(program, ["server", "--address", host, join(folder, "store")], { env, stdio: "ignore" });
  const exited = once(server, "exit");
  const client = new AwsClient({ ...minioKeys, service: "s3", region: "us-east-1" });
  const send: Minio["send"] = (path, init) => client.fetch(`http://${host}/bucket${path}`, init);
  await until("the bucket exists", async () => (await send("", { method: "PUT" }).catch(() => undefined))?.ok);
  return {
    address: `http://${host}`,
    send,
    stop() {
      server.kill("SIGKILL");
      return exited;
    },
  };
}
