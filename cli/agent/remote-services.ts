import { type Clock, ok, type Random, type Result } from "#core/base";
import { DNS_INSTANCES_MAX } from "#core/discovery";
import { ServiceRegistration } from "#core/model";
import { jsonReaderOfType, parseJson } from "#core/wire";
import type { ReadApi } from "#client/template";

/** An answer from the servers is cached for this long. */
const FRESH_MS = 1_000;
/** The maximum number of cached services. The oldest entry is evicted first. */
const SERVICES_MAX = 1_000;
const ANSWER_BYTES_MAX = 1024 * 1024;
const TIMEOUT_MS = 3_000;

type Instances = readonly ServiceRegistration[];
type Load = (namespace: string, service: string) => Promise<Result<Instances>>;

interface Remembered {
  instances: Instances | undefined;
  loadedAtMs: number;
  loading: Promise<void> | undefined;
}

/**
 * The services of the region, for an agent that has to ask a server. If no server answers, it returns the last known
 * instances, because most of them still work.
 */
export class RemoteServices {
  readonly #load: Load;
  readonly #clock: Clock;
  readonly #known = new Map<string, Remembered>();

  constructor(load: Load, clock: Clock) {
    this.#load = load;
    this.#clock = clock;
  }

  /** Resolves with undefined if no server has answered a request for this service yet. */
  async instances(namespace: string, service: string): Promise<Instances | undefined> {
    const key = `${namespace}/${service}`;
    const known = this.#known.get(key) ?? this.#remember(key);
    if (known.instances === undefined || this.#clock.monotonicMs() - known.loadedAtMs > FRESH_MS)
      await (known.loading ??= this.#refresh(known, namespace, service));
    return known.instances;
  }

  #remember(key: string): Remembered {
    const [oldest] = this.#known.keys();
    if (this.#known.size >= SERVICES_MAX && oldest !== undefined) this.#known.delete(oldest);
    const fresh: Remembered = { instances: undefined, loadedAtMs: 0, loading: undefined };
    this.#known.set(key, fresh);
    return fresh;
  }

  async #refresh(known: Remembered, namespace: string, service: string): Promise<void> {
    const loaded = await this.#load(namespace, service);
    if (loaded.ok) known.instances = loaded.value;
    known.loadedAtMs = this.#clock.monotonicMs();
    known.loading = undefined;
  }
}

const read = jsonReaderOfType<Instances>("services", {
  kind: "list",
  of: { kind: "ref", struct: () => ServiceRegistration },
});

/** Asks the HTTP API of a server for the instances of a service. */
export function loadFrom(readApi: ReadApi, random: Random): Load {
  return async (namespace, service) => {
    const choose = `${DNS_INSTANCES_MAX}|${random.below(2 ** 32)}`;
    const query = new URLSearchParams({ namespace, choose, stale: "" });
    const path = `/v1/service/${encodeURIComponent(service)}?${query.toString()}`;
    const body = await readApi(path, ANSWER_BYTES_MAX, AbortSignal.timeout(TIMEOUT_MS));
    if (!body.ok && body.failure.code === "denied") return ok([]);
    const parsed = body.ok ? parseJson(body.value.text) : body;
    return parsed.ok ? read(parsed.value) : parsed;
  };
}
