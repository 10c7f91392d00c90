import type { Member } from "./member.ts";

/** A change in the state of a member, as it is reported to the caller of `Gossip`. */
export type MemberNews = "join" | "update" | "leave" | "fail" | "reap";

export type GossipEffect =
  /** Send a datagram. It may get lost. */
  | { readonly type: "send"; readonly to: string; readonly bytes: Uint8Array }
  /**
   * Open a stream to `to` and send `bytes`. The event `stream-answer` returns the answer, or undefined after a failure.
   */
  | { readonly type: "stream"; readonly id: number; readonly to: string; readonly bytes: Uint8Array }
  /** Answer a stream that another member opened to this one. */
  | { readonly type: "stream-reply"; readonly id: number; readonly bytes: Uint8Array }
  | { readonly type: "timer"; readonly atMs: number }
  | { readonly type: "member"; readonly news: MemberNews; readonly member: Member }
  /** Two servers use the same name. The first one keeps it. */
  | { readonly type: "conflict"; readonly name: string; readonly address: string; readonly otherAddress: string }
  | { readonly type: "user-event"; readonly name: string; readonly time: number; readonly payload: Uint8Array }
  /** A query from another member. The service may answer it with `respond` until it expires. */
  | {
      readonly type: "query";
      readonly id: number;
      readonly from: string;
      readonly address: string;
      readonly name: string;
      readonly payload: Uint8Array;
    }
  | { readonly type: "query-response"; readonly id: number; readonly from: string; readonly payload: Uint8Array }
  | { readonly type: "joined"; readonly address: string; readonly isOk: boolean }
  /** This member has announced its departure for long enough, so the service may stop. */
  | { readonly type: "left" };

export type GossipEvent =
  | { readonly type: "timer" }
  | { readonly type: "packet"; readonly from: string; readonly bytes: Uint8Array }
  | { readonly type: "stream-answer"; readonly id: number; readonly bytes: Uint8Array | undefined }
  | { readonly type: "stream-request"; readonly id: number; readonly bytes: Uint8Array }
  | { readonly type: "join"; readonly addresses: readonly string[] }
  | { readonly type: "leave" }
  /** Declares that another member has left. With `prunes`, this member also forgets it at once. */
  | { readonly type: "force-leave"; readonly name: string; readonly prunes: boolean }
  | { readonly type: "tags"; readonly tags: Readonly<Record<string, string>> }
  | { readonly type: "respond"; readonly id: number; readonly address: string; readonly payload: Uint8Array };
