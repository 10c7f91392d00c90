import type { Result } from "#core/base";
import type { Struct } from "#core/schema";

/**
 * Declares a request to the leader of a region, and its answer. Both travel in the binary form of `core/wire`. A request
 * may be lost, arrive late or arrive twice, so its handler must be idempotent.
 */
export interface RegionMessage<Request, Answer> {
  /** The name is unique among all messages, as in `rollout.prepare`. */
  readonly name: string;
  readonly request: Struct<Request>;
  readonly answer: Struct<Answer>;
}

export interface SendOptions {
  /** The time after which the sender stops waiting. It includes the search for the leader. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Answers a request from a server of the region `from`. The signal aborts when the sender stops waiting, or when this
 * server stops leading.
 */
export type MessageHandler<Request, Answer> = (
  request: Request,
  sender: { readonly from: string; readonly signal: AbortSignal },
) => Result<Answer> | Promise<Result<Answer>>;

/** The regions of the federation, as this server sees them. */
export interface Regions {
  /** The name of this server's region. */
  readonly own: string;
  /** Returns the sorted names of all known regions, including this one and those that are unreachable now. */
  names(): readonly string[];
  /** Says whether gossip considers at least one server of the region alive. */
  isReachable(region: string): boolean;
  /** Calls the listener when a region becomes known, reachable or unreachable, and when it is forgotten. */
  onChange(listener: (region: string) => void): void;
  /**
   * Sends a request to the leader of a region, which may be this one, and returns the answer of its handler. It fails
   * with `no_path` if the region is unknown or none of its servers can be reached, and with `no_leader` or `timeout` if
   * no leader answers. After `no_leader` and `timeout`, the request may or may not have taken effect.
   */
  send<Request, Answer>(
    region: string,
    message: RegionMessage<Request, Answer>,
    request: Request,
    options: SendOptions,
  ): Promise<Result<Answer>>;
  /** Registers the handler of a message. It runs only on the leader, after the leader has confirmed that it still leads. */
  answer<Request, Answer>(message: RegionMessage<Request, Answer>, handler: MessageHandler<Request, Answer>): void;
}
