import type { Buggify, Random } from "#core/base";

/** The intervals and limits of a pool. All times are in milliseconds. */
export interface GossipProfile {
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly indirectProbes: number;
  readonly gossipIntervalMs: number;
  readonly gossipFanout: number;
  readonly pushPullIntervalMs: number;
  readonly retransmitMultiplier: number;
  readonly suspicionMultiplier: number;
  readonly suspicionMaxMultiplier: number;
  /** The maximum (worst) local health score. 0 disables the longer timeouts of Lifeguard. */
  readonly healthMax: number;
  /**
   * Whether members tell a suspect that it is suspected when they probe it or hear from it, so that it can refute at
   * once (Lifeguard's buddy system).
   */
  readonly tellsSuspects: boolean;
  /**
   * Failed members still receive gossip for this long, so that they can learn that they count as failed and refute it.
   */
  readonly gossipToTheDeadMs: number;
  readonly reconnectIntervalMs: number;
  readonly reconnectTimeoutMs: number;
  readonly tombstoneTimeoutMs: number;
}

const hourMs = 3_600_000;

export const lanProfile: GossipProfile = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  gossipIntervalMs: 200,
  gossipFanout: 3,
  pushPullIntervalMs: 30_000,
  retransmitMultiplier: 4,
  suspicionMultiplier: 4,
  suspicionMaxMultiplier: 6,
  healthMax: 8,
  tellsSuspects: true,
  gossipToTheDeadMs: 30_000,
  reconnectIntervalMs: 30_000,
  reconnectTimeoutMs: 24 * hourMs,
  tombstoneTimeoutMs: 24 * hourMs,
};

export const wanProfile: GossipProfile = {
  ...lanProfile,
  probeIntervalMs: 5_000,
  probeTimeoutMs: 3_000,
  gossipIntervalMs: 500,
  gossipFanout: 4,
  pushPullIntervalMs: 60_000,
  suspicionMultiplier: 6,
  gossipToTheDeadMs: 60_000,
  reconnectTimeoutMs: 72 * hourMs,
};

/** SWIM without Lifeguard, to measure the effect of Lifeguard. */
export function withoutLifeguard(profile: GossipProfile): GossipProfile {
  return { ...profile, healthMax: 0, tellsSuspects: false, suspicionMaxMultiplier: 1 };
}

/**
 * An authenticated cipher. The implementation chooses the nonces. `open` returns undefined for bytes that it cannot
 * decrypt.
 */
export interface GossipCipher {
  seal(key: Uint8Array, plain: Uint8Array): Uint8Array;
  open(key: Uint8Array, sealed: Uint8Array): Uint8Array | undefined;
}

export interface GossipOptions {
  readonly name: string;
  readonly address: string;
  readonly tags: Readonly<Record<string, string>>;
  /** Pools with different labels ignore each other. */
  readonly label: string;
  readonly profile: GossipProfile;
  readonly random: Random;
  readonly cipher?: GossipCipher | undefined;
  /** The first key encrypts, and every key can decrypt. The list is empty without encryption. */
  readonly keys?: readonly Uint8Array[] | undefined;
  /**
   * The initial incarnation. It must be higher than any that this name has used before, so that it overrides old news
   * about the name. The server passes the current time.
   */
  readonly incarnation?: number | undefined;
  /** Lets a simulation force rare code paths. It is absent in production. */
  readonly buggify?: Buggify | undefined;
}

/** The maximum size of a datagram, not counting the UDP and IP headers. */
export const PACKET_BYTES_MAX = 1_400;
export const NAME_BYTES_MAX = 128;
export const USER_EVENT_BYTES_MAX = 512;
export const QUERY_BYTES_MAX = 1_024;
export const MEMBERS_MAX = 16_384;
