import { createHash } from "node:crypto";
import { join } from "node:path";
import { assert, err, failureOf, ok, type Result, type Secret } from "#core/base";
import { LEASE_END_DETAIL } from "#core/leases";
import type { Vault } from "#core/model";
import { events } from "#core/runner";
import type { TaskSecrets, TaskSession, VaultTask } from "#client/vault";
import { sendChangeSignal } from "./change-signal.ts";
import type { Additions, HookMemory, TaskContext, TaskHook } from "./contract.ts";
import { outlastNodeTrouble } from "./node-trouble.ts";
import { writeToken } from "./token-file.ts";

interface VaultState {
  /**
   * The hash of the token that the task has been told about. If it differs from the current token's hash, the next
   * agent knows that a token change was interrupted, and finishes it.
   */
  readonly tokenHash?: string;
  readonly knowsOfOutage?: boolean;
}

/**
 * The failure for a job whose id contains `*` or `+`. Vault policies, including the one from `setup vault`, put the job
 * id into paths, where these characters may act as wildcards.
 */
const WILDCARD_IN_JOB_ID = err(
  "invalid",
  'Vault: a job with "*" or "+" in its id cannot log in, because policies may read them as wildcards; rename the job',
);

/**
 * Gives a task its Vault token. The hook does not revoke it: the task runner does so once the task is dead, because a
 * task needs its secrets while it shuts down.
 */
export const vault: TaskHook<VaultState> = {
  name: "vault",
  repeats: "every-start",
  isNeeded: ({ task }) => task.vault !== null,
  async run(context, memory) {
    if (/[*+]/.test(context.job.id)) return WILDCARD_IN_JOB_ID;
    const task = new TaskWithVault(context, memory);
    const session = task.openSession();
    const cluster = JSON.stringify(task.block.cluster);
    if (!session) return err("invalid", `Vault: enable the cluster ${cluster} in the configuration of this node`);
    const token = await session.token.forStart(context.signal);
    const given = token.ok ? task.give(token.value) : token;
    if (given.ok) return ok(additionsFor(context));
    const hint = token.ok ? "" : "; check the role, and run `drover setup vault -check`";
    return { ok: false, failure: { message: `Vault: ${given.failure.message}${hint}`, recoverable: true } };
  },
  resume(context, memory) {
    const task = new TaskWithVault(context, memory);
    if (task.openSession()) task.tokenChanged();
  },
  recall: (context) => additionsFor(context),
};

/** Returns the task's access to Vault secrets, or undefined for a task without a `vault` block. */
export function vaultSecretsOf(context: TaskContext): TaskSecrets | undefined {
  return sessionOf(context);
}

function sessionOf({ environment, allocation, task }: TaskContext): TaskSession | undefined {
  return environment.vault?.sessionOf(allocation.id, task.name);
}

function additionsFor(context: TaskContext): Additions {
  const session = sessionOf(context);
  const token = session?.token.grant?.caller.token;
  if (!session || !token || !context.task.vault?.env) return {};
  const env = { VAULT_TOKEN: token.reveal("task"), ...(session.namespace && { VAULT_NAMESPACE: session.namespace }) };
  // A `VAULT_ADDR` in the job wins, because a task in its own network may need a different address than the agent.
  return { env: context.task.env?.["VAULT_ADDR"] ? env : { ...env, VAULT_ADDR: session.address } };
}

class TaskWithVault implements VaultTask {
  readonly name: string;
  readonly block: Vault;
  readonly #context: TaskContext;
  readonly #memory: HookMemory<VaultState>;
  /** Ends the wait of a signal when a newer token has its own, so that signals cannot pile up. */
  #signalling: AbortController | undefined;

  constructor(context: TaskContext, memory: HookMemory<VaultState>) {
    const { task, job } = context;
    assert(task.vault, "the hook runs only for tasks with a vault block");
    this.name = task.name;
    this.block = { ...task.vault, namespace: task.vault.namespace || job.vaultNamespace };
    this.#context = context;
    this.#memory = memory;
  }

  openSession(): TaskSession | undefined {
    const { environment, allocation } = this.#context;
    return sessionOf(this.#context) ?? environment.vault?.openSession(allocation.id, this);
  }

  give(token: Secret): Result<unknown> {
    this.#remember({ tokenHash: hashOf(token) });
    return this.#writeFile(token);
  }

  signIdentity(signal: AbortSignal): Promise<Result<string>> {
    const { environment, allocation } = this.#context;
    const name = `vault_${this.block.cluster}`;
    return environment.signIdentity({ allocId: allocation.id, task: this.name, name }, signal);
  }

  tell(message: string): void {
    this.#emit(message, {});
  }

  /**
   * Emits an event about an outage of Vault. `knowsOfOutage` is saved before this event and cleared after the recovery
   * event. After a crash, the next agent therefore still sends the recovery event, which ends the countdown in `alloc
   * status`.
   */
  tellOfOutage(message: string, leaseEndMs: number): void {
    this.#remember({ knowsOfOutage: true });
    this.#emit(message, { [LEASE_END_DETAIL]: String(leaseEndMs) });
  }

  tellOfRecovery(): void {
    this.#emit("the cluster is available again", { [LEASE_END_DETAIL]: "" });
    this.#remember({ knowsOfOutage: false });
  }

  knowsOfOutage(): boolean {
    return this.#memory.state?.knowsOfOutage === true;
  }

  tokenChanged(): void {
    this.#applyChangeMode().catch((error: unknown) => this.stop(failureOf(error).message));
  }

  stop(reason: string): void {
    this.#context.control.fail(events.killingFailed(`Vault: ${reason}`));
  }

  get #token(): Secret | undefined {
    return sessionOf(this.#context)?.token.grant?.caller.token;
  }

  async #applyChangeMode(): Promise<void> {
    const { control } = this.#context;
    const runId = await control.running();
    const token = this.#token;
    if (runId === undefined || !token || hashOf(token) === this.#memory.state?.tokenHash) return;
    const written = await outlastNodeTrouble(this.#context, "write the new Vault token", () =>
      Promise.resolve(this.#writeFile(this.#token ?? token)),
    );
    // A later run or a later token has its own notification.
    if (written === undefined || hashOf(this.#token ?? token) !== hashOf(token)) return;
    if (!written.ok) this.tell(`the new token cannot be written: ${written.failure.message}`);
    const reason = "Vault: new Vault token acquired";
    if (this.block.changeMode === "restart") await control.restart(reason);
    if (this.block.changeMode === "signal") await this.#signal(runId, reason);
    // If the agent has stopped during a wait for the driver, the next agent must tell the task.
    if (!this.#context.signal.aborted && hashOf(this.#token ?? token) === hashOf(token))
      this.#remember({ tokenHash: hashOf(token) });
  }

  async #signal(runId: string, reason: string): Promise<void> {
    const signal = this.block.changeSignal.toUpperCase();
    this.#context.emit(events.signaling(signal, reason));
    this.#signalling?.abort();
    this.#signalling = new AbortController();
    const over = AbortSignal.any([this.#context.signal, this.#signalling.signal]);
    const sent = await sendChangeSignal({ ...this.#context, signal: over }, runId, signal);
    if (sent?.ok === false && sent.failure.code !== "not_found")
      this.tell(`${signal} cannot be sent: ${sent.failure.message}`);
  }

  #writeFile(token: Secret): Result<unknown> {
    if (this.block.disableFile) return ok(undefined);
    return writeToken(this.#context, join(this.#context.taskPlaces.secrets, "vault_token"), token.reveal("task"));
  }

  #emit(message: string, details: Readonly<Record<string, string>>): void {
    this.#context.emit({ ...events.hookMessage(`Vault: ${message}`), details });
  }

  #remember(changes: VaultState): void {
    this.#memory.save({ ...this.#memory.state, ...changes });
  }
}

function hashOf(token: Secret): string {
  return createHash("sha256").update(token.reveal("disk")).digest("base64url");
}
