/** Examines this machine: its attributes, resources and drivers. */
export type { FingerprintConfig } from "./config.ts";
export { watchDriver } from "./drivers.ts";
export { type Fingerprint, fingerprintMachine, reservationWarnings } from "./machine.ts";
export { measureProcessor } from "./processor.ts";
export { diskSpace } from "./system.ts";
