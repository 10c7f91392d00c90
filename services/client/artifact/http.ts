import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import type { LookupFunction } from "node:net";
import { product } from "#core/base";
import { allowedAddresses } from "./addresses.ts";
import type { Order } from "./protocol.ts";

type Headers = Readonly<Record<string, string>>;

const REDIRECTS_MAX = 10;
const SILENCE_MS_MAX = 120_000;

export async function get(url: URL, headers: Headers, order: Order): Promise<IncomingMessage> {
  return successful(await answerTo(url, headers, order));
}

export function successful(answer: IncomingMessage): IncomingMessage {
  if (answer.statusCode === 200) return answer;
  throw new Error(`the server answered ${answer.statusCode} ${answer.statusMessage}`);
}

/**
 * Sends a GET request and follows redirects. The headers may contain credentials, so only the first origin gets them.
 */
export async function answerTo(first: URL, headers: Headers, order: Order): Promise<IncomingMessage> {
  for (let url = first, count = 0; count <= REDIRECTS_MAX; count++) {
    const answer = await ask(url, url.origin === first.origin ? headers : {}, order);
    const { location } = answer.headers;
    if (location === undefined || ![301, 302, 303, 307, 308].includes(answer.statusCode ?? 0)) return answer;
    answer.destroy();
    const next = new URL(location, url);
    if (![url.protocol, "https:"].includes(next.protocol))
      throw new Error(`a redirect from ${url.protocol} to ${next.protocol} is not followed`);
    url = next;
  }
  throw new Error(`the server redirected more than ${REDIRECTS_MAX} times`);
}

async function ask(url: URL, headers: Headers, { settings, isInsecure }: Order): Promise<IncomingMessage> {
  const addresses = await allowedAddresses(url, settings);
  const lookup: LookupFunction = (_host, _options, found) => void setImmediate(() => found(null, addresses));
  const options = {
    lookup,
    autoSelectFamily: true,
    headers: { "user-agent": `${product.displayName}/${product.version}`, ...headers },
    rejectUnauthorized: !isInsecure,
    timeout: SILENCE_MS_MAX,
  };
  return new Promise((resolve, reject) => {
    let answer: IncomingMessage | undefined;
    const request = (url.protocol === "https:" ? https : http).get(url, options, (arrived) =>
      resolve((answer = arrived)),
    );
    request.on("error", reject);
    request.on("timeout", () =>
      (answer ?? request).destroy(new Error(`the server sent nothing for ${SILENCE_MS_MAX / 1000} seconds`)),
    );
  });
}
