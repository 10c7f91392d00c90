/** Declares the messages between a tab and the worker that all tabs share. */
import type { ChannelRequest, RegionView } from "#core/api";
import type { Failure, Result } from "#core/base";

/**
 * Says how the answer to a question is kept current:
 * - `live` uses blocking queries.
 * - `once` reads the answer once for each revision.
 * - `periodic` reads it every few seconds. It is for the few endpoints whose answers are not part of the state.
 * - `events` follows the event stream, and answers with the latest changes.
 * - `growth` follows a log, and gives an empty answer whenever the log may have grown.
 */
export type Mode = "live" | "once" | "periodic" | "events" | "growth";

/** Tabs that ask the same question share its requests and its answers. */
export interface Question {
  readonly path: string;
  readonly token: string;
  readonly mode: Mode;
  readonly revision?: string | undefined;
  /** Whether the answer is an object whose members are the rows. */
  readonly isMap?: boolean | undefined;
}

/** The part of an answer that comes from one region. */
export interface View extends Pick<RegionView, "region" | "status" | "error" | "isTruncated"> {
  /** The time at which the data was last known to be current. */
  readonly timeMs: number;
  /** Short JSON lists of the rows, so that a tab can decode them between frames. An object counts as one row. */
  readonly chunks: readonly string[];
}

/** After a failure that may pass, `views` still holds the earlier data. */
export interface Answer {
  readonly views: readonly View[];
  readonly failure?: Failure | undefined;
}

export type Request = Omit<ChannelRequest, "id">;

export interface Response {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
}

export type ToHub =
  | { readonly kind: "watch"; readonly id: number; readonly question: Question }
  | { readonly kind: "cancel"; readonly id: number }
  | { readonly kind: "request"; readonly id: number; readonly request: Request }
  | { readonly kind: "present" | "leaving" | "acted" };

export type ToTab =
  | { readonly kind: "answer"; readonly id: number; readonly answer: Answer }
  | { readonly kind: "response"; readonly id: number; readonly response: Result<Response> }
  | { readonly kind: "connection"; readonly lostAtMs: number | undefined }
  | { readonly kind: "roll-call" | "dropped" };
