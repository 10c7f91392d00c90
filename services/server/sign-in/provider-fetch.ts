import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { LookupFunction } from "node:net";
import { failure, FailureError, failureOf } from "#core/base";
import { addressScope } from "#core/values";

const ANSWER_BYTES_MAX = 1024 * 1024;
const ANSWER_TIMEOUT_MS = 10_000;

interface FetchOptions {
  readonly method: string;
  readonly headers: Headers | Record<string, string>;
  readonly body?: unknown;
}

export type ProviderFetch = (url: string, options: FetchOptions) => Promise<Response>;

/**
 * Returns a fetch function for the provider at `configured`. Node's own fetch cannot trust a private CA or limit the
 * size of a response. The provider's metadata supplies further URLs, which could point at internal services, so each
 * URL is checked, and redirects are not followed.
 */
export function providerFetch(configured: URL, caPems: readonly string[]): ProviderFetch {
  return async (address, options) => {
    const url = new URL(address);
    try {
      return await responseOf(await send(url, await allowedAddresses(url, configured), options, caPems));
    } catch (error) {
      const message = `the request to the identity provider at ${url.origin} failed: ${failureOf(error).message}`;
      const hint =
        "try again; if the problem lasts, an operator must check the addresses and CA certificates of the auth method";
      throw new FailureError(failure("unavailable", message, { hint }));
    }
  };
}

async function allowedAddresses(url: URL, configured: URL): Promise<LookupAddress[]> {
  if (url.protocol !== "https:" && url.protocol !== configured.protocol) throw new Error("the address must use HTTPS");
  const found = await lookup(url.hostname.replace(/^\[(.*)\]$/, "$1"), { all: true });
  for (const { address } of found) {
    const scope = addressScope(address);
    if (scope === "metadata" || (scope === "loopback" && url.origin !== configured.origin))
      throw new Error(`${address} is a ${scope} address`);
  }
  return found;
}

async function send(
  url: URL,
  addresses: LookupAddress[],
  { method, headers, body }: FetchOptions,
  caPems: readonly string[],
): Promise<IncomingMessage> {
  const pinned: LookupFunction = (_name, _options, done) => process.nextTick(done, null, addresses);
  const options = {
    method,
    headers: Object.fromEntries(new Headers(headers)),
    agent: false,
    lookup: pinned,
    autoSelectFamily: true,
    ca: caPems.length > 0 ? [...caPems] : undefined,
    signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS),
  };
  const request = (url.protocol === "https:" ? httpsRequest : httpRequest)(url, options);
  // This listener can ignore errors. An error after the response headers also ends the body, and is reported there.
  request.on("error", () => undefined).end(body instanceof URLSearchParams ? body.toString() : undefined);
  const [answer] = (await once(request, "response", { signal: options.signal })) as [IncomingMessage];
  return answer;
}

async function responseOf(answer: IncomingMessage): Promise<Response> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > ANSWER_BYTES_MAX) throw new Error(`the answer has more than ${ANSWER_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  const { statusCode: status = 500, headers } = answer;
  if (status >= 500) throw new Error(`the answer has status ${status}`);
  return new Response(Buffer.concat(chunks), { status, headers: { "content-type": headers["content-type"] ?? "" } });
}
