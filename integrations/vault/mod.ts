/** Access to Vault or OpenBao: requests, the renewal of a token, and the transit engine. */
export { vaultAddressFrom } from "./address.ts";
export { VaultClient } from "./client.ts";
export { keepTokenAlive } from "./renewal.ts";
export { TransitWrapper } from "./transit.ts";
