import type { ServiceRegistration } from "#core/model";
import { serviceInstances, type Store } from "#core/store";

/** The maximum number of cached services. The oldest entry is evicted first. */
const SERVICES_MAX = 1_000;

interface Remembered {
  readonly store: Store;
  readonly modifyIndex: number;
  readonly instances: readonly ServiceRegistration[];
}

/**
 * Looks up services in this server's state for DNS. The decoded instances are cached, because programs ask for the same
 * services again and again.
 */
export class LocalServices {
  readonly #known = new Map<string, Remembered>();

  instances(store: Store, namespace: string, name: string): readonly ServiceRegistration[] {
    const key = `${namespace}/${name}`;
    const service = store.services.get(namespace, name);
    const known = this.#known.get(key);
    if (service && known?.store === store && known.modifyIndex === service.modifyIndex) return known.instances;
    this.#known.delete(key);
    if (!service) return [];
    const instances = [...serviceInstances(store, service.slots, { name })];
    const [oldest] = this.#known.keys();
    if (this.#known.size >= SERVICES_MAX && oldest !== undefined) this.#known.delete(oldest);
    this.#known.set(key, { store, modifyIndex: service.modifyIndex, instances });
    return instances;
  }
}
