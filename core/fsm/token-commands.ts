import { AclPolicy, AclRole, OneTimeSecret, StoredAclToken } from "#core/model";
import { type DraftFields, type InferFields, int, list, ref, type Struct, struct, text } from "#core/schema";

const aclBootstrapFields = { token: ref(1, () => StoredAclToken), resetIndex: int(2) };
/**
 * Creates the bootstrap token. `resetIndex` is the number in the bootstrap reset file, or 0 if there is no such file.
 */
export interface AclBootstrap extends InferFields<typeof aclBootstrapFields> {}
const AclBootstrap: Struct<AclBootstrap, DraftFields<typeof aclBootstrapFields>> = struct(
  "AclBootstrap",
  aclBootstrapFields,
);

const tokensDeleteFields = { accessorIds: list(1, text) };
export interface TokensDelete extends InferFields<typeof tokensDeleteFields> {}
const TokensDelete: Struct<TokensDelete, DraftFields<typeof tokensDeleteFields>> = struct(
  "TokensDelete",
  tokensDeleteFields,
);

const tokensReencryptFields = {
  tokens: list(
    1,
    ref.of(() => StoredAclToken),
  ),
};
/** Stores token secrets that were encrypted with a new key. Each token has only its accessor and its secret set. */
export interface TokensReencrypt extends InferFields<typeof tokensReencryptFields> {}
const TokensReencrypt: Struct<TokensReencrypt, DraftFields<typeof tokensReencryptFields>> = struct(
  "TokensReencrypt",
  tokensReencryptFields,
);

export const tokenCommandTypes = {
  aclBootstrap: { number: 239, payload: AclBootstrap },
  tokenCreate: { number: 240, payload: StoredAclToken },
  tokenUpdate: { number: 241, payload: StoredAclToken },
  tokensDelete: { number: 242, payload: TokensDelete },
  tokensReencrypt: { number: 243, payload: TokensReencrypt },
  oneTimeCreate: { number: 244, payload: OneTimeSecret },
  oneTimeExchange: { number: 245, payload: OneTimeSecret },
  aclPolicyPut: { number: 246, payload: AclPolicy },
  aclPolicyDelete: { number: 247, payload: struct("AclPolicyDelete", { name: text(1) }) },
  rolePut: { number: 248, payload: AclRole },
  roleDelete: { number: 249, payload: struct("RoleDelete", { id: text(1) }) },
} as const;
