/** Keeps the root keys of the region, which encrypt variables and sign the identities of tasks and nodes. */
export type { Cipher, KeyUser } from "./cipher.ts";
export { FileWrapper } from "./file-wrapper.ts";
export { Keyring } from "./keyring.ts";
export { Identities, type IdentityOptions } from "./identities.ts";
export { publicKeys, verifiedClaims } from "./jwt.ts";
export type { UpkeepRules } from "./upkeep.ts";
export type { KeyWrapper } from "./ports.ts";
export { wrapperSet } from "./wrapper-set.ts";
export { type GossipKeyChange, GossipKeys, parseGossipKey, replaceFile } from "./gossip-keys.ts";
export { type KeyPeers, SharedWrapper } from "./shared-wrapper.ts";
