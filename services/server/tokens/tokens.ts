import { err, isUuid, ok, type Result, Secret, uuidFrom } from "#core/base";
import type { Command } from "#core/fsm";
import { AclToken, OneTimeSecret, type OneTimeToken, StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import {
  checkBootstrap,
  checkUnchanged,
  exchangedToken,
  grantsOf,
  lifetimeOf,
  type TtlBounds,
  unknownToken,
} from "#core/tokens";
import type { KeyUser } from "#server/keyring";
import { Collector } from "./collector.ts";
import { shownToken } from "./forms.ts";
import { Policies } from "./policies.ts";
import type { TokenOptions, TokenPorts, Written } from "./ports.ts";
import { decryptSecret, encryptSecret, hashSecret, reencryptSecrets } from "./secrets.ts";

const ONE_TIME_TTL_MS = 600_000;

/** Creates, updates and deletes ACL tokens and one-time tokens. */
export class Tokens implements KeyUser {
  readonly collector: Collector;
  readonly policies: Policies;
  readonly #ports: TokenPorts;
  readonly #bounds: TtlBounds;

  constructor(ports: TokenPorts, options: TokenOptions) {
    this.#ports = ports;
    this.#bounds = options.ttl;
    this.collector = new Collector(ports, options.garbageAgeMs);
    this.policies = new Policies(ports);
  }

  /** Creates the first management token. If `secret` is empty, the token gets a random one. */
  async bootstrap(secret: string): Promise<Result<AclToken>> {
    const { store, clock, random } = this.#ports;
    const resetIndex = await this.#ports.resetIndex();
    if (!resetIndex.ok) return resetIndex;
    // Check before proposing. Anybody may ask for a bootstrap, so refused requests must not fill the Raft log.
    const allowed = checkBootstrap(store(), resetIndex.value);
    if (!allowed.ok) return allowed;
    if (secret !== "" && !isUuid(secret))
      return err("bad_request", "invalid acl token", {
        hint: "the secret must be a random UUID, as `uuidgen` prints it",
      });
    const fields = { name: "Bootstrap Token", type: "management", global: true, createTimeMs: clock.nowMs() };
    return this.#add(fields, secret || uuidFrom(random), (token) => ({
      name: "aclBootstrap",
      payload: { token, resetIndex: resetIndex.value },
    }));
  }

  create(sent: AclToken, bounds = this.#bounds): Promise<Result<AclToken>> {
    return this.#create(sent, bounds, uuidFrom(this.#ports.random), "");
  }

  /** Creates a token with the accessor and the secret that the caller has chosen, such as those of another region. */
  async upload(sent: AclToken): Promise<Result<AclToken>> {
    const [{ accessorId }, secret] = [sent, sent.secretId.reveal("authenticate")];
    if (!isUuid(accessorId) || !isUuid(secret) || accessorId === secret)
      return err("bad_request", "the accessor and the secret must be two different UUIDs", {
        hint: "`uuidgen` prints a random one",
      });
    if (this.#ports.store().tokens.withSecretHash(hashSecret(secret)))
      return err("bad_request", "another token has this secret", { hint: "delete that token, or choose a new secret" });
    return this.#create(sent, this.#bounds, secret, accessorId);
  }

  async #create(sent: AclToken, bounds: TtlBounds, secret: string, accessorId: string): Promise<Result<AclToken>> {
    const { store, clock, diskRefusal } = this.#ports;
    const grants = diskRefusal() ?? grantsOf(store(), sent);
    if (!grants.ok) return grants;
    const lifetime = lifetimeOf(sent, bounds, clock.nowMs());
    if (!lifetime.ok) return lifetime;
    const fields = { ...grants.value, ...lifetime.value, global: sent.global, accessorId };
    return this.#add(fields, secret, (payload) => ({ name: "tokenCreate", payload }));
  }

  /** Creates a token for a user who has signed in. Its auth method decides the TTL. */
  issue(fields: Partial<AclToken>, ttlMs: number): Promise<Result<AclToken>> {
    const wholeMs = Math.ceil(ttlMs);
    return this.create(empty(AclToken, { ...fields, expirationTtl: wholeMs * 1e6 }), { minMs: 0, maxMs: wholeMs });
  }

  async update(sent: AclToken): Promise<Result<AclToken>> {
    const { store, propose } = this.#ports;
    const known = store().tokens.get(sent.accessorId);
    if (!known) return unknownToken(sent.accessorId);
    const unchanged = checkUnchanged(sent, known);
    const grants = unchanged.ok ? grantsOf(store(), sent) : unchanged;
    if (!grants.ok) return grants;
    const payload = { ...known, ...grants.value };
    const written = await propose({ name: "tokenUpdate", payload });
    return written.ok ? ok(await this.show({ ...payload, modifyIndex: written.value.index })) : written;
  }

  async delete(accessorId: string): Written {
    const { store, propose } = this.#ports;
    if (store().tokens.get(accessorId))
      return propose({ name: "tokensDelete", payload: { accessorIds: [accessorId] } });
    return err("bad_request", `Cannot delete nonexistent tokens: ${accessorId}`, {
      hint: "`drover acl token list` shows the accessors",
    });
  }

  /**
   * Returns a token with its secret. A token whose root key is lost still works and must stay manageable, so it is
   * shown with an empty secret.
   */
  async show(token: StoredAclToken): Promise<AclToken> {
    const secret = await decryptSecret(this.#ports.cipher, token);
    return shownToken(token, secret.ok ? secret.value : "", this.#ports.store());
  }

  async createOneTime(accessorId: string): Promise<Result<OneTimeToken>> {
    const { propose, clock, random, diskRefusal } = this.#ports;
    const [secret, expiresAtMs] = [uuidFrom(random), clock.nowMs() + ONE_TIME_TTL_MS];
    const payload = { accessorId, secretHash: hashSecret(secret), expirationTimeMs: expiresAtMs };
    const written = diskRefusal() ?? (await propose({ name: "oneTimeCreate", payload }));
    if (!written.ok) return written;
    const { index } = written.value;
    return ok({ oneTimeSecretId: new Secret(secret), accessorId, expiresAtMs, createIndex: index, modifyIndex: index });
  }

  /** Exchanges a one-time token for its ACL token. Among simultaneous exchanges, the first one in the log wins. */
  async exchange(oneTimeSecret: string): Promise<Result<{ readonly token: AclToken; readonly index: number }>> {
    const { store, propose, clock, cipher } = this.#ports;
    const secretHash = hashSecret(oneTimeSecret);
    const token = exchangedToken(store(), secretHash, clock.nowMs());
    if (!token.ok) return token;
    const secret = await decryptSecret(cipher, token.value);
    if (!secret.ok) return secret;
    const written = await propose({ name: "oneTimeExchange", payload: empty(OneTimeSecret, { secretHash }) });
    return written.ok
      ? ok({ token: shownToken(token.value, secret.value, store()), index: written.value.index })
      : written;
  }

  usesKey(keyId: string): boolean {
    return this.#ports.store().tokens.usesKey(keyId);
  }

  reencrypt(keyId: string): Promise<Result<void>> {
    return reencryptSecrets(this.#ports, keyId);
  }

  async #add(
    fields: Partial<StoredAclToken>,
    secret: string,
    commandOf: (token: StoredAclToken) => Command,
  ): Promise<Result<AclToken>> {
    const { store, propose, cipher, random } = this.#ports;
    const accessorId = fields.accessorId || uuidFrom(random);
    const encrypted = await encryptSecret(cipher, accessorId, secret);
    if (!encrypted.ok) return encrypted;
    const token = empty(StoredAclToken, {
      ...fields,
      accessorId,
      secretHash: hashSecret(secret),
      encrypted: encrypted.value,
    });
    const written = await propose(commandOf(token));
    if (!written.ok) return written;
    const { index } = written.value;
    return ok(shownToken({ ...token, createIndex: index, modifyIndex: index }, secret, store()));
  }
}
