type HeaderValues = Record<string, string | string[] | undefined>;

/**
 * Headers that are not forwarded. The first three identify a calling web page. This agent has already checked them, and
 * the server might refuse them, because it does not know this agent's names and allowed origins. The rest are
 * hop-by-hop headers (RFC 9110, 7.6.1). Node also throws an error when a request without a body has a `Trailer`.
 */
const NOT_FORWARDED = [
  "origin",
  "sec-fetch-site",
  "sec-fetch-dest",
  "keep-alive",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "upgrade",
];

/** Returns the headers to forward to a server. */
export function forwardedHeaders(headers: Readonly<HeaderValues>): HeaderValues {
  const kept: HeaderValues = { ...headers, host: "localhost", connection: "close" };
  for (const name of NOT_FORWARDED) delete kept[name];
  return kept;
}
