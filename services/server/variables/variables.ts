import { assert, ok, type Result, uuidFrom } from "#core/base";
import { StoredLock, type StoredVariable, type Variable, VariableChange } from "#core/model";
import { empty } from "#core/schema";
import { checkVariable, decideChange, readLock, type VariableDecision } from "#core/variables";
import type { KeyUser } from "#server/keyring";
import { decryptVariable, encryptItems, reencryptVariables } from "./encryption.ts";
import { LockTimers } from "./lock-timers.ts";
import type { VariablePorts } from "./ports.ts";

export interface VariableWrite extends VariableDecision {
  readonly index: number;
}

/** Reads and writes variables and their locks. Items are encrypted before they enter the log. */
export class Variables implements KeyUser {
  readonly locks: LockTimers;
  readonly #ports: VariablePorts;

  constructor(ports: VariablePorts) {
    this.#ports = ports;
    this.locks = new LockTimers(ports);
  }

  decrypt(stored: StoredVariable): Promise<Result<Variable>> {
    return decryptVariable(this.#ports.cipher, stored);
  }

  async put(sent: Variable, checkIndex: number | null): Promise<Result<VariableWrite>> {
    const lock = sent.lock?.id ? readLock(sent.lock) : ok(null);
    return lock.ok ? this.#write(sent, { operation: "put", lock: lock.value, checkIndex }) : lock;
  }

  async acquire(sent: Variable): Promise<Result<VariableWrite>> {
    const lock = readLock(sent.lock);
    if (!lock.ok) return lock;
    const held = this.#ports.store().variables.get(sent.namespace, sent.path)?.lock;
    const id = held?.id === lock.value.id ? held.id : uuidFrom(this.#ports.random);
    return this.#write(sent, { operation: "acquire", lock: { ...lock.value, id } });
  }

  release(namespace: string, path: string, id: string): Promise<Result<VariableWrite>> {
    return this.#propose({ operation: "release", namespace, path, lock: empty(StoredLock, { id }) });
  }

  delete(namespace: string, path: string, checkIndex: number | null): Promise<Result<VariableWrite>> {
    return this.#propose({ operation: "delete", namespace, path, checkIndex });
  }

  usesKey(keyId: string): boolean {
    return this.#ports.store().variables.usesKey(keyId);
  }

  reencrypt(keyId: string): Promise<Result<void>> {
    return reencryptVariables(this.#ports, keyId);
  }

  async #write(sent: Variable, change: Partial<VariableChange>): Promise<Result<VariableWrite>> {
    const checked = this.#ports.diskRefusal() ?? checkVariable(sent);
    if (!checked.ok) return checked;
    const encrypted = await encryptItems(this.#ports.cipher, sent);
    if (!encrypted.ok) return encrypted;
    return this.#propose({ namespace: sent.namespace, path: sent.path, encrypted: encrypted.value, ...change });
  }

  async #propose(change: Partial<VariableChange>): Promise<Result<VariableWrite>> {
    const payload = empty(VariableChange, change);
    const refusal = this.#predictRefusal(payload);
    if (refusal) return refusal;
    const written = await this.#ports.propose({ name: "variableChange", payload });
    if (!written.ok) return written;
    const { decision } = written.value.outcome;
    assert(decision, "the change of a variable was applied without a decision");
    return ok({ index: written.value.index, ...decision });
  }

  /** Keeps refused changes out of the log. Programs that wait for a lock keep asking, and would otherwise fill it. */
  #predictRefusal(change: VariableChange): Result<VariableWrite> | undefined {
    const { variables, lastIndex: index } = this.#ports.store();
    const { namespace, path, checkIndex, lock } = change;
    if (checkIndex === null && lock === null && !variables.isLocked(namespace, path)) return undefined;
    const expected = decideChange(variables.get(namespace, path), change, { index, timeMs: 0 });
    if (!expected.ok) return expected;
    return expected.value.kind === "changed" ? undefined : ok({ ...expected.value, index });
  }
}
