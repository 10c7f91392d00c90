import type { Random } from "#core/base";
import type { VariableScope } from "../data/dependency.ts";

export interface NetworkAddress {
  /** The name of the interface, such as `eth0`. */
  readonly name: string;
  /** The address with its prefix length, such as `10.0.0.7/24` or `fe80::1/64`. */
  readonly cidr: string;
  readonly flags: readonly string[];
}

type Interfaces = Readonly<
  Record<string, readonly { readonly cidr: string | null; readonly internal: boolean }[] | undefined>
>;

/** Converts the network interfaces of a machine, as `os.networkInterfaces()` lists them. */
export function addressesOfInterfaces(interfaces: Interfaces): NetworkAddress[] {
  return Object.entries(interfaces).flatMap(([name, list]) =>
    (list ?? []).map(({ cidr, internal }) => ({
      name,
      cidr: cidr ?? "",
      flags: internal ? ["up", "loopback"] : ["up", "default"],
    })),
  );
}

export interface Certificate {
  readonly certPem: string;
  readonly keyPem: string;
}

export interface Signature {
  readonly algorithm: "rsa" | "ecdsa" | "ed25519";
  readonly bytes: Uint8Array;
}

/**
 * The cryptographic operations that the platform must provide. Signatures use SHA-256, except those of Ed25519 keys.
 */
export interface Cryptography {
  /** Creates a private key in PEM form: RSA with 2048 bits, ECDSA on the curve P-256, or Ed25519. */
  readonly generatePrivateKey: (kind: Signature["algorithm"]) => string;
  /** Returns the public key as an encoded SubjectPublicKeyInfo, or undefined if the private key cannot be read. */
  readonly publicKey: (privateKeyPem: string) => Uint8Array | undefined;
  readonly sign: (privateKeyPem: string, bytes: Uint8Array) => Signature | undefined;
  /** Encrypts with AES-256-CBC. The result starts with the initialisation vector. */
  readonly encryptAes: (key: Uint8Array, plain: Uint8Array) => Uint8Array;
  readonly decryptAes: (key: Uint8Array, sealed: Uint8Array) => Uint8Array | undefined;
}

export interface CommandOutcome {
  readonly problem: string | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** The part of the machine that templates can see. It is passed in, so that rendering depends only on its arguments. */
export interface Host {
  readonly nowMs: number;
  readonly random: Random;
  /** The environment variables of the task. */
  readonly environment: ReadonlyMap<string, string>;
  /** The variables that the task has, but whose values the caller does not know. A template that reads one has to wait. */
  readonly unknownVariables?: readonly string[] | undefined;
  readonly addresses: readonly NetworkAddress[];
  readonly variableScope?: VariableScope | undefined;
  /** Returns an error message if a template may not read this path, because it lies outside the task's folder. */
  readonly refusePath: (path: string) => string | undefined;
  /** Returns an error message if the user or group does not exist. */
  readonly refuseOwner: (kind: "user" | "group", name: string) => string | undefined;
  readonly runPlugin: (command: string, args: readonly string[]) => CommandOutcome;
  readonly cryptography: Cryptography | undefined;
}
