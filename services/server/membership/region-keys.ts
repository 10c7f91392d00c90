import { err, ok, type Result, toBase64 } from "#core/base";
import type { GossipKeyChange } from "#server/keyring";
import type { MembershipPorts } from "./ports.ts";
import type { Reports } from "./reports.ts";

type KeyRequest = { readonly operation: "list" } | { readonly operation: GossipKeyChange; readonly key: string };

/**
 * Lists and changes the gossip keys of the servers of all regions. Requests and answers are encrypted with the primary key, because
 * the streams between servers are readable without TLS.
 */
export class RegionKeys {
  readonly #ports: MembershipPorts;
  readonly #reports: Reports;

  constructor(ports: MembershipPorts, reports: Reports) {
    this.#ports = ports;
    this.#reports = reports;
    ports.peers.answer("gossip-keys", (sealed) => {
      const request = this.#open<KeyRequest>(sealed);
      const keys = request.ok ? this.#apply(request.value) : request;
      return keys.ok ? ok(this.#seal(keys.value)) : keys;
    });
  }

  /** Returns the keys of each server. */
  list(): Promise<Result<string[][]>> {
    return this.#onAllServers({ operation: "list" });
  }

  async change(operation: GossipKeyChange, bytes: Uint8Array): Promise<Result<string[][]>> {
    const key = toBase64(bytes);
    if (operation !== "install") {
      // Check all servers first. One that lacks the new primary key, or still encrypts with the key to be removed,
      // would be cut off.
      const listed = await this.list();
      if (!listed.ok) return listed;
      const unready = listed.value.filter((keys) => (operation === "use" ? !keys.includes(key) : keys[0] === key));
      const reason = operation === "use" ? "install the key before you use it" : "the primary key cannot be removed";
      if (unready.length > 0) return failures(unready.length, listed.value.length, reason);
    }
    return this.#onAllServers({ operation, key });
  }

  async #onAllServers(request: KeyRequest): Promise<Result<string[][]>> {
    const sealed = this.#seal(request);
    const ask = async (address: string, region?: string): Promise<Result<string[]>> => {
      const answer = await this.#ports.peers.call(address, "gossip-keys", sealed, region);
      return answer.ok ? this.#open(answer.value) : answer;
    };
    const { isEncrypting } = this.#ports.pool.keyRing;
    const known = isEncrypting ? this.#reports.addresses() : [];
    const addresses = known.filter((address) => !this.#reports.isOfOtherCluster(address));
    // Failed servers of other regions are asked too, so the change fails while they are down. If it succeeded without
    // them, their region would have the wrong keys and could never join again.
    const distant = isEncrypting ? (this.#ports.wan?.servers ?? []) : [];
    const asked = [
      ...addresses.map((address) => ask(address)),
      ...distant.map(({ address, region }) => ask(address, region)),
    ];
    const answers = [...(await Promise.all(asked)), this.#apply(request)];
    const reasons = answers.flatMap((answer) => (answer.ok ? [] : [answer.failure.message]));
    if (reasons.length > 0) return failures(reasons.length, answers.length, [...new Set(reasons)].join("; "));
    return ok(answers.map((answer) => (answer.ok ? answer.value : [])));
  }

  #apply(request: KeyRequest): Result<string[]> {
    const { gossipKeys, pool, wan } = this.#ports;
    if (request.operation !== "list") {
      const key = Buffer.from(request.key, "base64");
      const stored = gossipKeys.change(request.operation, key);
      if (!stored.ok) return stored;
      pool.keyRing[request.operation](key);
      wan?.pool.keyRing[request.operation](key);
    }
    return gossipKeys.list();
  }

  #seal(value: unknown): string {
    return toBase64(this.#ports.pool.keyRing.seal(Buffer.from(JSON.stringify(value))));
  }

  #open<T>(sealed: string): Result<T> {
    const plain = this.#ports.pool.keyRing.open(Buffer.from(sealed, "base64"));
    return plain
      ? ok(JSON.parse(Buffer.from(plain).toString()) as T)
      : err("denied", "two servers share no gossip key");
  }
}

function failures(count: number, servers: number, hint: string): Result<never> {
  return err("invalid", `${count}/${servers} nodes reported failure`, { hint });
}
