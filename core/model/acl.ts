/** Declares the tokens, policies and roles of access control. */
import {
  any,
  bool,
  bytes,
  type DraftFields,
  type InferFields,
  int,
  list,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
} from "#core/schema";
import { EncryptedItems } from "./variable.ts";

const jobAclFields = { namespace: text(1), jobId: text(2), group: text(3), task: text(4) };
/** Selects the tasks whose workload identities get a policy. An empty job, group or task matches all. */
export interface JobAcl extends InferFields<typeof jobAclFields> {}
const JobAcl: Struct<JobAcl, DraftFields<typeof jobAclFields>> = struct("JobAcl", jobAclFields);

const aclPolicyStubFields = {
  name: text(1),
  description: text(2),
  jobAcl: ref(3, () => JobAcl, { nullable: true }),
  hash: bytes(4),
  createIndex: int(5),
  modifyIndex: int(6),
};
export interface AclPolicyStub extends InferFields<typeof aclPolicyStubFields> {}
export const AclPolicyStub: Struct<AclPolicyStub, DraftFields<typeof aclPolicyStubFields>> = struct(
  "AclPolicyStub",
  aclPolicyStubFields,
);

const aclPolicyFields = { ...aclPolicyStubFields, rules: text(7) };
export interface AclPolicy extends InferFields<typeof aclPolicyFields> {}
export const AclPolicy: Struct<AclPolicy, DraftFields<typeof aclPolicyFields>> = struct("AclPolicy", aclPolicyFields);

const aclPolicyWithRulesFields = { ...aclPolicyFields, rulesJson: any(8) };
/** A policy whose rules are also shown in their parsed form. */
export interface AclPolicyWithRules extends InferFields<typeof aclPolicyWithRulesFields> {}
export const AclPolicyWithRules: Struct<AclPolicyWithRules, DraftFields<typeof aclPolicyWithRulesFields>> = struct(
  "AclPolicyWithRules",
  aclPolicyWithRulesFields,
);

const PolicyLink = struct("PolicyLink", { name: text(1) });

const aclRoleFields = {
  id: text(1),
  name: text(2),
  description: text(3),
  policies: list(
    4,
    ref.of(() => PolicyLink),
  ),
  hash: bytes(5),
  createIndex: int(6),
  modifyIndex: int(7),
};
export interface AclRole extends InferFields<typeof aclRoleFields> {}
export const AclRole: Struct<AclRole, DraftFields<typeof aclRoleFields>> = struct("AclRole", aclRoleFields);

const RoleLink = struct("RoleLink", { id: text(1), name: text(2) });

const commonTokenFields = {
  accessorId: text(1),
  name: text(2),
  /** Either `client` or `management`. */
  type: text(3),
  policies: list(4, text),
  global: bool(5),
  createTimeMs: timeMs(6),
  createIndex: int(7),
  modifyIndex: int(8),
};

const aclTokenStubFields = {
  ...commonTokenFields,
  roles: list(
    9,
    ref.of(() => RoleLink),
  ),
  hash: bytes(10, { nullable: true }),
  expirationTimeMs: timeMs(11, { nullable: true }),
};
export interface AclTokenStub extends InferFields<typeof aclTokenStubFields> {}
export const AclTokenStub: Struct<AclTokenStub, DraftFields<typeof aclTokenStubFields>> = struct(
  "AclTokenStub",
  aclTokenStubFields,
);

const aclTokenFields = {
  ...aclTokenStubFields,
  secretId: text(12, { secret: true }),
  /** Responses contain a string such as `1h0m0s`. Requests may also give a number of nanoseconds. */
  expirationTtl: any(13),
};
export interface AclToken extends InferFields<typeof aclTokenFields> {}
export const AclToken: Struct<AclToken, DraftFields<typeof aclTokenFields>> = struct("AclToken", aclTokenFields);

const oneTimeSecretFields = { accessorId: text(1), secretHash: text(2), expirationTimeMs: int(3) };
/** The stored form of a one-time token. */
export interface OneTimeSecret extends InferFields<typeof oneTimeSecretFields> {}
export const OneTimeSecret: Struct<OneTimeSecret, DraftFields<typeof oneTimeSecretFields>> = struct(
  "OneTimeSecret",
  oneTimeSecretFields,
);

const storedAclTokenFields = {
  ...commonTokenFields,
  /** This list may still contain roles that have been deleted. */
  roleIds: list(9, text),
  /** This is 0 if the token never expires. */
  expirationTimeMs: int(10),
  ttlMs: int(11),
  secretHash: text(12),
  encrypted: ref(13, () => EncryptedItems),
  oneTimeSecrets: list(
    14,
    ref.of(() => OneTimeSecret),
  ),
};
/**
 * The stored form of a token. Requests are authenticated with the hash of the secret. The encrypted secret is needed
 * only to show the secret to users again.
 */
export interface StoredAclToken extends InferFields<typeof storedAclTokenFields> {}
export const StoredAclToken: Struct<StoredAclToken, DraftFields<typeof storedAclTokenFields>> = struct(
  "StoredAclToken",
  storedAclTokenFields,
);

const oneTimeTokenFields = {
  oneTimeSecretId: text(1, { secret: true }),
  accessorId: text(2),
  expiresAtMs: timeMs(3),
  createIndex: int(4),
  modifyIndex: int(5),
};
export interface OneTimeToken extends InferFields<typeof oneTimeTokenFields> {}
export const OneTimeToken: Struct<OneTimeToken, DraftFields<typeof oneTimeTokenFields>> = struct(
  "OneTimeToken",
  oneTimeTokenFields,
);
