import type { IncomingMessage } from "node:http";
import { unescape } from "node:querystring";
import { AwsV4Signer } from "aws4fetch";
import { answerTo, successful } from "./http.ts";
import type { Order } from "./protocol.ts";
import { textOf } from "./streams.ts";

const PAGE_BYTES_MAX = 8 * 1024 * 1024;
const GOOGLE = "https://storage.googleapis.com";
const AMAZON = /^(?:(?<bucket>.+)\.)?s3(?:\.dualstack)?(?:[.-](?<region>[a-z\d-]+))?\.amazonaws\.com$/;
const entities: ReadonlyMap<string, string> = new Map(
  Object.entries({ amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" }),
);

/** Reads from a bucket of S3 or of Google Cloud Storage, whose XML API has the same requests. */
export class Bucket {
  /** The object or folder that the source names. */
  readonly key: string;
  readonly #base: string;
  readonly #region: string;
  readonly #order: Order;

  constructor(order: Order) {
    const { kind, url, options } = order.source;
    const { origin, hostname, pathname } = new URL(url);
    const amazon = AMAZON.exec(hostname);
    const names = (kind === "gcs" ? pathname.replace(/^\/storage\/v\d+/, "") : pathname).split("/").slice(1);
    const bucket = amazon?.groups?.["bucket"] ?? names.shift();
    this.#order = order;
    this.#region = amazon?.groups?.["region"] ?? options["region"] ?? order.settings.env["AWS_REGION"] ?? "us-east-1";
    if (!/^[\w-]+$/.test(this.#region)) throw new Error(`"${this.#region}" is not the name of a region`);
    const endpoint = hostname === "www.googleapis.com" ? GOOGLE : origin;
    this.#base = `${amazon ? `https://s3.${this.#region}.amazonaws.com` : endpoint}/${bucket}/`;
    this.key = unescape(names.join("/"));
  }

  /**
   * Says whether the key names an object rather than a folder. It requests the object instead of a listing, because
   * credentials often do not allow listing.
   */
  async isObject(): Promise<boolean> {
    if (this.#prefix === this.key) return false;
    const answer = await this.#ask(this.#pathOf(this.key));
    answer.destroy();
    return answer.statusCode !== 404;
  }

  async read(key: string): Promise<IncomingMessage> {
    return successful(await this.#ask(this.#pathOf(key)));
  }

  /** Lists the objects in the folder, with their paths relative to it. */
  async *list(): AsyncGenerator<{ readonly key: string; readonly path: string }> {
    const prefix = this.#prefix;
    for (let token: string | undefined = ""; token !== undefined; ) {
      const next: string = token && `&continuation-token=${encodeURIComponent(token)}`;
      const answer = successful(await this.#ask(`?list-type=2&prefix=${encodeURIComponent(prefix)}${next}`));
      const page = await textOf(answer, PAGE_BYTES_MAX, "the list of objects");
      for (const key of elements(page, "Key")) if (!key.endsWith("/")) yield { key, path: key.slice(prefix.length) };
      [token] = elements(page, "NextContinuationToken");
    }
  }

  get #prefix(): string {
    return this.key === "" || this.key.endsWith("/") ? this.key : `${this.key}/`;
  }

  #pathOf(key: string): string {
    const version = this.#order.source.options["version"];
    return (
      key.split("/").map(encodeURIComponent).join("/") + (version ? `?versionId=${encodeURIComponent(version)}` : "")
    );
  }

  async #ask(path: string): Promise<IncomingMessage> {
    const url = new URL(this.#base + path);
    const credentials = this.#order.source.kind === "s3" ? await this.#signature(url) : this.#googleToken(url);
    return answerTo(url, { ...credentials, ...this.#order.headers }, this.#order);
  }

  /**
   * Returns the header with the node's Google token. Only Google's own endpoint gets it, because a job could otherwise
   * send it to a server of its own.
   */
  #googleToken(url: URL): Record<string, string> {
    const token = this.#order.settings.env["GOOGLE_OAUTH_ACCESS_TOKEN"];
    return token && url.origin === GOOGLE ? { authorization: `Bearer ${token}` } : {};
  }

  /**
   * Says whether a host may be sent requests that are signed with the node's credentials. A signed request reveals the
   * key id and the session token.
   */
  #isTrusted({ hostname, origin }: URL): boolean {
    const named = this.#order.settings.env["AWS_ENDPOINT_URL"] ?? "";
    return AMAZON.test(hostname) || (URL.canParse(named) && new URL(named).origin === origin);
  }

  async #signature(url: URL): Promise<Record<string, string>> {
    const { source } = this.#order;
    const env = this.#isTrusted(url) ? this.#order.settings.env : {};
    const [accessKeyId, secretAccessKey = "", sessionToken = ""] = source.options["aws_access_key_id"]
      ? ["aws_access_key_id", "aws_access_key_secret", "aws_access_token"].map((name) => source.options[name])
      : ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"].map((name) => env[name]);
    if (!accessKeyId) return {};
    const signer = new AwsV4Signer({
      url: url.href,
      accessKeyId,
      secretAccessKey,
      sessionToken,
      service: "s3",
      region: this.#region,
    });
    return Object.fromEntries((await signer.sign()).headers);
  }
}

function elements(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>([^<]+)</${name}>`, "g")), ([, text = ""]) =>
    text.replaceAll(/&(#?)(\w+);/g, (written, isNumber: string, entity: string) =>
      isNumber ? String.fromCodePoint(Number(`0${entity}`)) : (entities.get(entity) ?? written),
    ),
  );
}
