/**
 * Declares auth methods and binding rules. Their durations have the type `any`, because the API writes them as strings
 * such as `1h0m0s`, and also reads numbers of nanoseconds.
 */
import {
  any,
  bool,
  bytes,
  type DraftFields,
  type InferFields,
  int,
  list,
  map,
  ref,
  type Struct,
  struct,
  text,
  timeMs,
} from "#core/schema";
import { EncryptedItems } from "./variable.ts";

const clientAssertionKeyFields = {
  pemKey: text(1, { secret: true }),
  pemKeyFile: text(2),
  keyIdHeader: text(3),
  keyId: text(4),
  pemCert: text(5),
  pemCertFile: text(6),
};
export interface ClientAssertionKey extends InferFields<typeof clientAssertionKeyFields> {}
const ClientAssertionKey: Struct<ClientAssertionKey, DraftFields<typeof clientAssertionKeyFields>> = struct(
  "ClientAssertionKey",
  clientAssertionKeyFields,
);

const clientAssertionFields = {
  keySource: text(1),
  audience: list(2, text),
  privateKey: ref(3, () => ClientAssertionKey, { nullable: true }),
  extraHeaders: map(4, text),
  keyAlgorithm: text(5),
};
/** Describes the JWT with which Drover identifies itself to an OIDC provider. */
export interface ClientAssertion extends InferFields<typeof clientAssertionFields> {}
const ClientAssertion: Struct<ClientAssertion, DraftFields<typeof clientAssertionFields>> = struct(
  "ClientAssertion",
  clientAssertionFields,
);

const authMethodConfigFields = {
  jwtValidationPubKeys: list(1, text),
  jwksUrl: text(2),
  oidcDiscoveryUrl: text(3),
  oidcClientId: text(4),
  oidcClientSecret: text(5, { secret: true }),
  oidcClientAssertion: ref(6, () => ClientAssertion, { nullable: true }),
  oidcEnablePkce: bool(7),
  oidcDisableUserInfo: bool(8),
  oidcScopes: list(9, text),
  boundAudiences: list(10, text),
  boundIssuer: list(11, text),
  allowedRedirectUris: list(12, text),
  discoveryCaPem: list(13, text),
  jwksCaCert: text(14),
  signingAlgs: list(15, text),
  expirationLeeway: any(16, { nullable: true }),
  notBeforeLeeway: any(17, { nullable: true }),
  clockSkewLeeway: any(18, { nullable: true }),
  claimMappings: map(19, text),
  listClaimMappings: map(20, text),
  verboseLogging: bool(21),
};
export interface AuthMethodConfig extends InferFields<typeof authMethodConfigFields> {}
export const AuthMethodConfig: Struct<AuthMethodConfig, DraftFields<typeof authMethodConfigFields>> = struct(
  "AuthMethodConfig",
  authMethodConfigFields,
);

const authMethodStubFields = {
  name: text(1),
  type: text(2),
  default: bool(3),
  hash: bytes(4, { nullable: true }),
  createIndex: int(5),
  modifyIndex: int(6),
};
/** The part of an auth method that callers without a token may see. */
export interface AuthMethodStub extends InferFields<typeof authMethodStubFields> {}
export const AuthMethodStub: Struct<AuthMethodStub, DraftFields<typeof authMethodStubFields>> = struct(
  "AuthMethodStub",
  authMethodStubFields,
);

const authMethodFields = {
  ...authMethodStubFields,
  tokenLocality: text(7),
  tokenNameFormat: text(8),
  maxTokenTtl: any(9),
  config: ref(10, () => AuthMethodConfig, { nullable: true }),
  createTimeMs: timeMs(11),
  modifyTimeMs: timeMs(12),
};
export interface AuthMethod extends InferFields<typeof authMethodFields> {}
export const AuthMethod: Struct<AuthMethod, DraftFields<typeof authMethodFields>> = struct(
  "AuthMethod",
  authMethodFields,
);

const storedAuthMethodFields = {
  ...authMethodFields,
  config: ref(10, () => AuthMethodConfig),
  encrypted: ref(20, () => EncryptedItems, { nullable: true }),
};
/** The stored form of an auth method. Secret fields of `config` hold a placeholder; their values are in `encrypted`. */
export interface StoredAuthMethod extends InferFields<typeof storedAuthMethodFields> {}
export const StoredAuthMethod: Struct<StoredAuthMethod, DraftFields<typeof storedAuthMethodFields>> = struct(
  "StoredAuthMethod",
  storedAuthMethodFields,
);

const bindingRuleStubFields = {
  id: text(1),
  description: text(2),
  authMethod: text(3),
  hash: bytes(4, { nullable: true }),
  createIndex: int(5),
  modifyIndex: int(6),
};
export interface BindingRuleStub extends InferFields<typeof bindingRuleStubFields> {}
export const BindingRuleStub: Struct<BindingRuleStub, DraftFields<typeof bindingRuleStubFields>> = struct(
  "BindingRuleStub",
  bindingRuleStubFields,
);

const bindingRuleFields = {
  ...bindingRuleStubFields,
  selector: text(7),
  bindType: text(8),
  bindName: text(9),
  createTimeMs: timeMs(10),
  modifyTimeMs: timeMs(11),
};
/** Grants a role, a policy or a management token to the users whose claims match its selector. */
export interface BindingRule extends InferFields<typeof bindingRuleFields> {}
export const BindingRule: Struct<BindingRule, DraftFields<typeof bindingRuleFields>> = struct(
  "BindingRule",
  bindingRuleFields,
);

const loginRequestFields = {
  authMethodName: text(1),
  loginToken: text(2, { secret: true }),
};
export interface LoginRequest extends InferFields<typeof loginRequestFields> {}
export const LoginRequest: Struct<LoginRequest, DraftFields<typeof loginRequestFields>> = struct(
  "LoginRequest",
  loginRequestFields,
);

const oidcRequestFields = {
  authMethodName: text(1),
  clientNonce: text(2),
  redirectUri: text(3),
  state: text(4),
  code: text(5),
  iss: text(6),
};
/** Begins or completes an OIDC sign-in. The last three fields come from the redirect of the provider. */
export interface OidcRequest extends InferFields<typeof oidcRequestFields> {}
export const OidcRequest: Struct<OidcRequest, DraftFields<typeof oidcRequestFields>> = struct(
  "OidcRequest",
  oidcRequestFields,
);
