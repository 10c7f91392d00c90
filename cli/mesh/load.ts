/**
 * Loads the code for proxies and gateways on demand. The other mesh commands do not need it, and loading it would take
 * longer than they take to run.
 */
export function loadProxies(): Promise<typeof import("./proxies.ts")> {
  return import("./proxies.ts");
}

/** Loads the reader of canary files, and with it the HCL parser. */
export function loadCanaryFiles(): Promise<typeof import("./canary/file.ts")> {
  return import("./canary/file.ts");
}
