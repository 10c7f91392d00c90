/** Stores ACL tokens, policies and roles. The secrets of tokens enter the log only hashed and encrypted. */
export { contentHash, listedToken } from "./forms.ts";
export type { TokenOptions } from "./ports.ts";
export { hashSecret, tokenContext } from "./secrets.ts";
export { Tokens } from "./tokens.ts";
