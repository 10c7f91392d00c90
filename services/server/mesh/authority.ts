import * as crypto from "node:crypto";
import { assert, err, ok, type Result, utf8Decode, utf8Encode, uuidFrom } from "#core/base";
import { serviceUri } from "#core/mesh";
import {
  isServiceName,
  type MeshAuthority,
  type MeshCertificate,
  type MeshRoot,
  type MeshSignRequest,
} from "#core/model";
import { NodeRights, TRUST_DOMAIN } from "#core/native-mesh";
import type { CertificateRequest } from "#core/template";
import type { KeyUser } from "#server/keyring";
import type { MeshPorts, Written } from "./ports.ts";
import { SignatureTurns } from "./shares.ts";

const DAY_MS = 86_400_000;
/** The lifetime of a root certificate. A root is replaced halfway through its lifetime. */
const ROOT_LIFE_MS = 730 * DAY_MS;
/** A certificate is backdated by this much, so that a machine whose clock is behind accepts it too. */
const BACKDATE_MS = 300_000;
/** The maximum number of trusted roots. Each of them adds a certificate to every TLS handshake. */
const ROOTS_MAX = 8;
const KEY_CONTEXT = "mesh authority";

interface Signer {
  readonly certPem: string;
  readonly keyPem: string;
}

/**
 * The certificate authority of the native mesh. It needs no timer: nodes ask for certificates as long as the mesh is in
 * use, and each request first does the upkeep that is due.
 */
export class Authority implements KeyUser {
  readonly #ports: MeshPorts;
  readonly #turns: SignatureTurns;
  #upkeep: Promise<Result<unknown>> | undefined;

  constructor(ports: MeshPorts) {
    this.#ports = ports;
    this.#turns = new SignatureTurns(ports.timers);
  }

  async sign(nodeId: string, { namespace, service, publicKey }: MeshSignRequest): Promise<Result<MeshCertificate>> {
    const { store, region, certificateLifeMs: lifeMs } = this.#ports;
    if (!isServiceName(service) || !new NodeRights(store(), nodeId).mayActAs(namespace, service))
      return err("denied", "Permission denied", {
        hint: `the node runs no mesh service ${JSON.stringify(service)} in namespace ${JSON.stringify(namespace)}`,
      });
    if (!(await this.#turns.take(namespace)))
      return err(
        "too_many",
        `many certificates of the namespace ${JSON.stringify(namespace)} are waiting to be signed`,
        {
          hint: "the node tries again by itself",
        },
      );
    if (!isPublicKey(publicKey))
      return err("bad_request", "the key must be a public P-256 key in PEM format", { field: "PublicKey" });
    const maintained = await (this.#upkeep ??= this.#maintain().finally(() => (this.#upkeep = undefined)));
    const { row } = store().mesh.authority;
    if (!row) return maintained.ok ? err("unavailable", "the mesh has no certificate authority yet") : maintained;
    const authority = await this.#signerOf(row);
    if (!authority.ok) return authority;
    const uris = [serviceUri(TRUST_DOMAIN, region, service, namespace)];
    const leaf = await this.#issue(
      { commonName: service, uris, keyPem: publicKey, authority: authority.value },
      lifeMs,
    );
    const roots = row.roots ?? [];
    const certificate = leaf.certPem + roots.map((root) => root.crossSignedCert).join("");
    return ok({ certificate, rootId: roots[0]?.id ?? "", lifeMs });
  }

  /**
   * Replaces the active root. The old root signs the new one too, so that a proxy accepts new certificates even before
   * it has heard of the rotation. With `revokes`, the earlier roots are dropped at once instead.
   */
  async rotate(revokes: boolean): Promise<Result<Written>> {
    const { store, clock, random, certificateLifeMs } = this.#ports;
    const { row } = store().mesh.authority;
    const earlier = revokes ? [] : this.#trustedRoots(row);
    if (earlier.length >= ROOTS_MAX)
      return err("too_many", `the mesh already trusts ${ROOTS_MAX} roots`, {
        hint: "wait until one of them is dropped; `drover mesh ca list` says when",
      });
    const previous = row && earlier[0]?.active ? await this.#signerOf(row) : ok(undefined);
    if (!previous.ok) return previous;
    const id = uuidFrom(random);
    const request = { commonName: `Drover Mesh CA ${id}`, uris: [`spiffe://${TRUST_DOMAIN}`], isAuthority: true };
    const { certPem, keyPem } = await this.#issue(request, ROOT_LIFE_MS);
    const crossSigned =
      previous.value && (await this.#issue({ ...request, keyPem, authority: previous.value }, ROOT_LIFE_MS));
    const nowMs = clock.nowMs();
    const times = { notBeforeMs: nowMs, notAfterMs: nowMs + ROOT_LIFE_MS, trustedUntilMs: nowMs + ROOT_LIFE_MS };
    const root = { id, rootCert: certPem, crossSignedCert: crossSigned?.certPem ?? "", active: true, ...times };
    const retirement = { active: false, trustedUntilMs: nowMs + certificateLifeMs + BACKDATE_MS };
    const retired = earlier.map((each) => (each.active ? { ...each, ...retirement } : each));
    return this.#write([root, ...retired], keyPem, row);
  }

  usesKey(keyId: string): boolean {
    return this.#ports.store().mesh.authority.row?.encrypted.keyId === keyId;
  }

  async reencrypt(keyId: string): Promise<Result<void>> {
    const { row } = this.#ports.store().mesh.authority;
    if (row?.encrypted.keyId !== keyId) return ok(undefined);
    const signer = await this.#signerOf(row);
    const written = signer.ok ? await this.#write(row.roots, signer.value.keyPem, row) : signer;
    return written.ok ? ok(undefined) : written;
  }

  async #maintain(): Promise<Result<unknown>> {
    const { store, clock, propose } = this.#ports;
    const { row } = store().mesh.authority;
    const trusted = this.#trustedRoots(row);
    const [active] = trusted;
    if (!row || !active || clock.nowMs() > (active.notBeforeMs + active.notAfterMs) / 2) return this.rotate(false);
    if (trusted.length === row.roots?.length) return ok(undefined);
    return propose({ name: "meshAuthorityPut", payload: { ...row, roots: trusted } });
  }

  #trustedRoots(authority: MeshAuthority | undefined): MeshRoot[] {
    const nowMs = this.#ports.clock.nowMs();
    const trusted = (authority?.roots ?? []).filter((root) => root.trustedUntilMs > nowMs);
    return trusted.map((root) => (root === trusted.at(-1) ? { ...root, crossSignedCert: "" } : root));
  }

  async #signerOf({ roots, encrypted }: MeshAuthority): Promise<Result<Signer>> {
    const key = await this.#ports.cipher.decrypt(encrypted, KEY_CONTEXT);
    if (key.ok) return ok({ certPem: roots?.[0]?.rootCert ?? "", keyPem: utf8Decode(key.value) });
    return err(
      "unavailable",
      `the key of the mesh's certificate authority cannot be decrypted: ${key.failure.message}`,
      {
        hint: "if the key is lost, replace the authority with `drover mesh ca rotate -revoke`",
      },
    );
  }

  async #write(
    roots: MeshAuthority["roots"],
    keyPem: string,
    replaced: MeshAuthority | undefined,
  ): Promise<Result<Written>> {
    const encrypted = await this.#ports.cipher.encrypt(utf8Encode(keyPem), KEY_CONTEXT);
    if (!encrypted.ok) return encrypted;
    const payload = { roots, encrypted: encrypted.value, modifyIndex: replaced?.modifyIndex ?? 0 };
    return this.#ports.propose({ name: "meshAuthorityPut", payload });
  }

  async #issue(request: Omit<CertificateRequest, "keyKind" | "days">, lifeMs: number): Promise<Signer> {
    // The module is imported on demand, because it is large and most servers never need it.
    const { cryptographyOf, makeCertificate } = await import("#core/template");
    const { clock, random } = this.#ports;
    const tools = { nowMs: clock.nowMs() - BACKDATE_MS, random, cryptography: cryptographyOf(crypto) };
    const made = makeCertificate({ ...request, keyKind: "ecdsa", days: (BACKDATE_MS + lifeMs) / DAY_MS }, tools);
    assert(typeof made !== "string", "the keys for a certificate of the mesh have been checked");
    return made;
  }
}

function isPublicKey(pem: string): boolean {
  try {
    return (
      pem.startsWith("-----BEGIN PUBLIC KEY-----") &&
      crypto.createPublicKey(pem).asymmetricKeyDetails?.namedCurve === "prime256v1"
    );
  } catch {
    return false;
  }
}
