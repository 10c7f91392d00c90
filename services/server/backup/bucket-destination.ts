import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream/promises";
import type { Destination } from "./schedule.ts";
import type { ScratchFile } from "./scratch-file.ts";

/** A request fails if the object store neither accepts nor sends data for this long. */
const SILENCE_MAX_MS = 60_000;
/** The maximum length of a response from an object store. */
const ANSWER_LENGTH_MAX = 8 * 1024 * 1024;
/** The maximum number of pages, each with up to 1,000 names, in the list of stored snapshots. */
const PAGES_MAX = 1000;

export interface BucketOptions {
  /** The address of the bucket, which ends with a slash. */
  readonly url: string;
  /** The prefix of the object keys, which is empty or ends with a slash. */
  readonly folder: string;
  readonly signing: Readonly<Record<"region" | "accessKeyId" | "secretAccessKey" | "sessionToken", string>>;
}

/** A folder in a bucket of S3 or of a compatible store. */
export class BucketDestination implements Destination {
  readonly isLocal = false;
  readonly description: string;
  readonly #options: BucketOptions;

  constructor(options: BucketOptions) {
    this.#options = options;
    this.description = options.url + options.folder;
  }

  async list(prefix: string, signal: AbortSignal): Promise<string[]> {
    const query = `?list-type=2&delimiter=%2F&prefix=${encodeURIComponent(this.#options.folder + prefix)}`;
    const names: string[] = [];
    for (let [pages, next] = [0, ""]; pages < PAGES_MAX; pages++) {
      const page = await this.#send("GET", query + next, signal);
      names.push(...elements(page, "Key").map((key) => key.slice(key.lastIndexOf("/") + 1)));
      const [token] = elements(page, "NextContinuationToken");
      if (token === undefined) return names;
      next = `&continuation-token=${encodeURIComponent(token)}`;
    }
    throw new Error(`the list of snapshots has more than ${PAGES_MAX} pages`);
  }

  async put(name: string, archive: ScratchFile, signal: AbortSignal): Promise<void> {
    await this.#send("PUT", this.#pathOf(name), signal, archive);
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    await this.#send("DELETE", this.#pathOf(name), signal);
  }

  #pathOf(name: string): string {
    return (this.#options.folder + name).split("/").map(encodeURIComponent).join("/");
  }

  async #send(method: string, path: string, signal: AbortSignal, body?: ScratchFile): Promise<string> {
    const url = this.#options.url + path;
    const headers = await this.#signedHeaders(method, url, body);
    const { request } = await (url.startsWith("https:") ? import("node:https") : import("node:http"));
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request(url, { method, headers, signal, agent: false, timeout: SILENCE_MAX_MS }, resolve);
      sent.on("error", reject).on("timeout", () => sent.destroy(new Error("the store does not answer")));
      pipeline(body?.read() ?? [], sent).catch(reject);
    });
    const content = await textOf(answer);
    if (answer.statusCode === 200 || answer.statusCode === 204) return content;
    const [reason = answer.statusMessage] = elements(content, "Message");
    throw new Error(`the store answers ${method} with status ${answer.statusCode}: ${reason}`);
  }

  /**
   * Returns the signed headers of a request. They include the checksum of the body, so the store refuses an upload that
   * was damaged on the way.
   */
  async #signedHeaders(method: string, url: string, body: ScratchFile | undefined): Promise<Record<string, string>> {
    const { AwsV4Signer } = await import("aws4fetch");
    const headers: Record<string, string> = body
      ? { "content-length": String(body.bytes), "x-amz-content-sha256": body.sha256("hex") }
      : {};
    const signed = await new AwsV4Signer({ ...this.#options.signing, service: "s3", method, url, headers }).sign();
    return Object.fromEntries(signed.headers);
  }
}

async function textOf(answer: IncomingMessage): Promise<string> {
  let content = "";
  for await (const piece of answer.setEncoding("utf8")) {
    content += piece as string;
    if (content.length > ANSWER_LENGTH_MAX) throw new Error("the answer of the store is too long");
  }
  return content;
}

/** Returns the contents of all elements with this name. Snapshot names never need XML unescaping, so none is done. */
function elements(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>([^<]+)</${name}>`, "g")), ([, content = ""]) => content);
}
