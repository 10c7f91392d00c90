const HEADER_TIMEOUT_MS = 5000;
const REQUEST_TIMEOUT_MS = 60_000;
const KEEP_ALIVE_MS = 72_000;

/** The timeouts of the HTTP API on servers and on clients, as options of Node's HTTP server. */
export const httpTimeouts = {
  headersTimeout: HEADER_TIMEOUT_MS,
  // Node checks its timeouts only at this interval, which is 30 s by default.
  connectionsCheckingInterval: HEADER_TIMEOUT_MS,
  requestTimeout: REQUEST_TIMEOUT_MS,
  keepAliveTimeout: KEEP_ALIVE_MS,
} as const;
