import type { Result } from "#core/base";
import type { Pledge, ServerReport } from "#core/membership";
import type { Configuration } from "#core/raft";

type Empty = Record<string, never>;

/** The calls that servers make to each other. Requests and answers travel as JSON. */
interface Calls {
  report: { request: Empty; answer: ServerReport };
  servers: { request: Empty; answer: Configuration["members"] };
  pledge: { request: Pledge; answer: void };
  invite: { request: { readonly clusterId: string }; answer: void };
  "force-leave": { request: { readonly name: string; readonly prunes: boolean }; answer: void };
  /** Returns an introduction token for the client inside the calling server. */
  "introduce-node": { request: { readonly nodePool: string; readonly name: string }; answer: string };
  /** The request and the answer are encrypted with the primary gossip key. */
  "gossip-keys": { request: string; answer: string };
  /** Takes an exported wrapping key, and returns its id. */
  "wrapping-key-store": { request: string; answer: string };
  /** Takes the id of a wrapping key, and returns the exported key. */
  "wrapping-key-fetch": { request: string; answer: string };
}

export type CallName = keyof Calls;
export type CallRequest<Name extends CallName> = Calls[Name]["request"];
export type CallAnswer<Name extends CallName> = Result<Calls[Name]["answer"]>;
export type CallHandler<Name extends CallName> = (
  request: CallRequest<Name>,
) => CallAnswer<Name> | Promise<CallAnswer<Name>>;
