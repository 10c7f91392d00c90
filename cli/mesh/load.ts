/** Loads the code of proxies and gateways on demand, because loading it takes longer than running other mesh commands. */
export function loadProxies(): Promise<typeof import("./proxies.ts")> {
  return import("./proxies.ts");
}

/** Loads the reader of canary files, and with it the HCL parser. */
export function loadCanaryFiles(): Promise<typeof import("./canary/file.ts")> {
  return import("./canary/file.ts");
}
