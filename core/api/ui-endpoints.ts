import { failure } from "#core/base";
import { CHANNEL_PATH } from "./channel.ts";
import { type Endpoint, inNamespaceOf, READ } from "./endpoint.ts";

const page = { methods: READ, kind: "local", access: { scope: "none" } } as const;

/** The web UI, and the endpoints that were made for it. */
export const uiEndpoints = {
  "attention.read": {
    methods: READ,
    path: "/v1/attention",
    kind: "read",
    access: inNamespaceOf("rows", "read-job"),
    help: "summarises the rollouts, troubled jobs and nodes, and expiring secrets that the caller may see",
  },
  "agent.channel": {
    methods: READ,
    path: CHANNEL_PATH,
    kind: "websocket",
    access: { scope: "none" },
    help: "carries many reading requests at once, each of which is checked like any other",
  },
  "ui.root": { ...page, path: "/", help: "redirects to the web UI" },
  "ui.bare": { ...page, path: "/ui", help: "redirects to the web UI" },
  "ui.page": { ...page, path: "/ui/", help: "the web UI" },
  "ui.file": { ...page, path: "/ui/:file+", help: "a page of the web UI" },
} as const satisfies Readonly<Record<string, Endpoint>>;

export const CHANNEL_IS_OFF = failure("not_found", "the channel is turned off together with the web UI", {
  hint: "send ordinary HTTP requests, or set ui.enabled in the configuration of the agent",
});

/** The answer to a request for a path below `/ui/`. The headers include `Content-Type`. */
export interface UiFile {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export type ReadUiFile = (path: string, acceptsGzip: boolean) => Promise<UiFile>;
