import type { WebSocket } from "ws";
import { type Failure, httpStatus, type Result } from "#core/base";

/** The answer of a handler, before the server turns it into headers and bytes. */
export type Reply = ReplyContent & {
  /**
   * Caches the encoded body of a reply that many callers share, for each combination of indentation and compression.
   */
  readonly bodies?: Map<string, Promise<Buffer>> | undefined;
};

type ReplyContent =
  | { readonly kind: "json"; readonly json: string; readonly status?: number; readonly headers?: Headers }
  /** A list whose items are JSON. */
  | { readonly kind: "list"; readonly items: readonly string[]; readonly headers?: Headers }
  | { readonly kind: "text"; readonly text: string; readonly status: number; readonly headers?: Headers }
  | { readonly kind: "html"; readonly text: string; readonly status: number; readonly headers?: Headers }
  | { readonly kind: "empty"; readonly status: number; readonly headers?: Headers }
  | {
      readonly kind: "stream";
      readonly contentType: string;
      readonly chunks: AsyncIterable<Uint8Array | string>;
      readonly headers?: Headers;
    };

/** Accepts a WebSocket. */
export interface Upgrade {
  readonly kind: "upgrade";
  readonly serve: (socket: WebSocket) => void;
}

export type Answer = Reply | Upgrade;

export type Headers = Readonly<Record<string, string>>;

export function json(text: string, headers?: Headers): Reply {
  return headers ? { kind: "json", json: text, headers } : { kind: "json", json: text };
}

export function text(message: string, status: number, headers?: Headers): Reply {
  return headers ? { kind: "text", text: message, status, headers } : { kind: "text", text: message, status };
}

/**
 * Answers with a failure. As in Nomad, the body is only the message. The location of the error and the hint are in the
 * header `X-Drover-Hint`. Many mistakes of callers have the status 500, so `X-Drover-Error` tells them from faults of
 * the server.
 */
export function failed(reason: Failure): Reply {
  const place = reason.place ? `${reason.place.file}:${reason.place.line}:${reason.place.column}` : reason.field;
  const advice = [place && `at ${place}`, reason.hint].filter((part) => part !== undefined && part !== "").join("; ");
  const status = httpStatus(reason.code);
  const hint = advice === "" ? undefined : { "X-Drover-Hint": headerText(advice) };
  return text(reason.message, status, status < 500 ? hint : { ...hint, "X-Drover-Error": reason.code });
}

/** Answers a write whose only result is its index. */
export function acknowledged(written: Result<{ readonly index: number }>): Reply {
  return written.ok
    ? { kind: "empty", status: 200, headers: writeHeaders(written.value.index) }
    : failed(written.failure);
}

export function writeHeaders(index: number): Headers {
  return { "X-Nomad-Index": String(index) };
}

function headerText(advice: string): string {
  return advice
    .replace(/(?<!\s)\s*\n\s*/g, " / ")
    .replace(/[^\u0020-\u007e]+/g, " ")
    .slice(0, 1000);
}
