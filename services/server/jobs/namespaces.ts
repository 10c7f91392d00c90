import { createHash } from "node:crypto";
import type { Result } from "#core/base";
import { checkNamespace } from "#core/fsm";
import { Namespace } from "#core/model";
import { empty } from "#core/schema";
import type { Store } from "#core/store";
import { encodeBinary } from "#core/wire";
import type { StatePorts } from "./launch.ts";

/** Creates, changes and deletes namespaces. */
export class Namespaces {
  readonly #ports: Pick<StatePorts, "store" | "propose">;
  readonly #region: string;

  constructor(ports: Pick<StatePorts, "store" | "propose">, region: string) {
    this.#ports = ports;
    this.#region = region;
  }

  async put(namespace: Namespace): Promise<Result<{ readonly index: number }>> {
    const checked = checkNamespace(this.#ports.store(), namespace);
    if (!checked.ok) return checked;
    return this.#ports.propose({ name: "namespacePut", payload: { namespace: hashed(namespace) } });
  }

  async delete(name: string): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "namespaceDelete", payload: { name, region: this.#region } });
  }
}

/** The namespace `default`, which every region has even if it is not stored in the state. */
const builtIn = hashed(
  empty(Namespace, { name: "default", description: "Default shared namespace", createIndex: 1, modifyIndex: 1 }),
);

export function namespaceNamed(store: Store, name: string): Namespace | undefined {
  return store.namespaces.get(name) ?? (name === builtIn.name ? builtIn : undefined);
}

/** The namespaces whose names begin with `prefix`, ordered by name. */
export function namespacesIn(store: Store, prefix: string): Namespace[] {
  const stored = [...store.namespaces.values(prefix)];
  if (!builtIn.name.startsWith(prefix) || store.namespaces.get(builtIn.name)) return stored;
  return [...stored, builtIn].toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

function hashed(namespace: Namespace): Namespace {
  const content = { ...namespace, hash: new Uint8Array(0), createIndex: 0, modifyIndex: 0 };
  return { ...namespace, hash: createHash("sha256").update(encodeBinary(Namespace, content)).digest() };
}
