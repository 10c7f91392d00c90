import { once } from "node:events";
import { type IncomingMessage, request as httpRequest } from "node:http";
import { type EndpointName, endpoints } from "#core/api";
import { type Failure, failure } from "#core/base";
import type { ToServer } from "./shares.ts";
import { TASK_HEADER } from "./task-api.ts";

const PATIENCE_MS = 3_000;
const CREDENTIAL_HEADERS: ReadonlySet<string> = new Set(["x-nomad-token", "authorization", TASK_HEADER]);

const UNCHECKED = failure("no_path", "No path to region", {
  hint: "only a server can check the token, and none answers; correct client.servers and restart this agent",
});

/** Asks a server whether a caller may read or change this agent, because only servers know the tokens. */
export class AgentAccess {
  readonly #toServer: ToServer;
  /** Whether requests are refused while no server answers. */
  readonly #isEnforced: boolean;

  constructor(toServer: ToServer, aclEnabled: boolean) {
    this.#toServer = toServer;
    this.#isEnforced = aclEnabled;
  }

  /**
   * Returns the reason for refusing a request, or undefined if it is allowed. The caller needs the same permission as
   * for the endpoint `like`.
   */
  async refusalOf(request: IncomingMessage, like: EndpointName): Promise<Failure | undefined> {
    const { statusCode, headers } = (await this.#ask(request, like).catch(() => undefined)) ?? {};
    const hint = headers?.["x-drover-hint"]?.toString();
    if (statusCode === 200 || statusCode === 204) return undefined;
    if (statusCode === 401) return failure("unauthenticated", "Unauthorized", { hint });
    if (statusCode === 403) return failure("denied", "Permission denied", { hint });
    return this.#isEnforced || TASK_HEADER in request.headers ? UNCHECKED : undefined;
  }

  async #ask(request: IncomingMessage, like: EndpointName): Promise<IncomingMessage | undefined> {
    const socket = this.#toServer(request);
    if (!socket) return undefined;
    const credentials = Object.entries(request.headers).filter(([name]) => CREDENTIAL_HEADERS.has(name));
    const sent = httpRequest({
      createConnection: () => socket,
      method: endpoints[like].methods[0],
      path: endpoints[like].path,
      headers: { ...Object.fromEntries(credentials), host: "localhost", connection: "close" },
    });
    sent.on("error", () => undefined).end();
    try {
      const [answer] = (await once(sent, "response", { signal: AbortSignal.timeout(PATIENCE_MS) })) as [
        IncomingMessage,
      ];
      return answer;
    } finally {
      sent.destroy();
      socket.destroy();
    }
  }
}
