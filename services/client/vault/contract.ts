import type { Clock, Failure, Logger, Random, Result, Secret, Timers } from "#core/base";
import type { SecretRequest, VaultBody } from "#core/leases";
import type { Vault } from "#core/model";

/** Receives the updates of one secret. Its methods are never called before `watch` has returned. */
export interface SecretObserver {
  /**
   * Receives the first answer, and each later one whose content differs. The body is undefined if the path has no
   * secret.
   */
  changed(body: VaultBody | undefined): void;
  /** Vault has refused the request. The watch keeps trying. An outage is not reported here. */
  failed(failure: Failure): void;
  /**
   * Vault has failed to replace an expiring lease. This is called after the first failure, and again when the lease
   * ends. The text says when it ends and why the replacement failed, and may quote the request.
   */
  notReplaced?(text: string): void;
}

/** The state of a watched secret. All times are wall-clock times. */
export interface SecretStatus {
  readonly next: { readonly event: "renew" | "replace" | "read" | "retry"; readonly atMs: number } | undefined;
  readonly leaseEndMs: number | undefined;
  /** The reason why the last request has failed. */
  readonly problem: string | undefined;
}

export interface SecretWatch {
  stop(): void;
  status(): SecretStatus;
  /** Reads the secret again, unless that would create a new lease or repeat a write. */
  refresh(): Promise<void>;
}

/** The secrets that one task may read. */
export interface TaskSecrets {
  watch(request: SecretRequest, observer: SecretObserver): SecretWatch;
}

export interface VaultCaller {
  readonly token: Secret;
  readonly namespace: string;
}

export interface VaultCall extends VaultCaller {
  readonly method: "GET" | "POST";
  readonly path: string;
  readonly query?: string;
  readonly json?: object | undefined;
}

/** Sends requests to one cluster. A failure with the code `unavailable` is worth another attempt. */
interface VaultApi {
  send(call: VaultCall, timeoutMs: number): Promise<Result<VaultBody>>;
  close(): void;
}

/** A `vault` block of the agent's configuration. */
export interface VaultClusterConfig {
  readonly name: string;
  readonly address: string;
  readonly namespace: string;
  readonly authPath: string;
  readonly defaultRole: string;
  /** The time after which a secret without a lease is read again. */
  readonly rereadMs: number;
  readonly hasClientCertificate?: boolean;
  readonly api: VaultApi;
}

export interface VaultPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

/** The parts of a task that its Vault session needs. */
export interface VaultTask {
  readonly name: string;
  readonly block: Vault;
  signIdentity(signal: AbortSignal): Promise<Result<string>>;
  tell(message: string): void;
  /** Adds a task event with which `alloc status` shows a countdown until the first of the task's leases expires. */
  tellOfOutage(message: string, leaseEndMs: number): void;
  /** Adds the event that ends this countdown. */
  tellOfRecovery(): void;
  /** Whether the events of the task show an outage that has not ended. An earlier agent may have added them. */
  knowsOfOutage(): boolean;
  tokenChanged(): void;
  stop(reason: string): void;
}
