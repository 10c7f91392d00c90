/** Runs the HTTP and TCP health checks of services. */
export { Prober } from "./prober.ts";
