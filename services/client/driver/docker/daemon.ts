import type { Readable } from "node:stream";
import Docker from "dockerode";
import { err, type FailureCode, ok, type Result, type Timers } from "#core/base";
import { sleep, timeLimit } from "#client/waiting";
import { connectionTo, type Endpoint } from "./endpoint.ts";

/** The time limit for a request. A busy daemon can need minutes to create a container from a large image. */
const ANSWER_MS = 300_000;
/** A daemon answers a ping without waiting for any container, so it needs much less time for that. */
const PING_ANSWER_MS = 10_000;
const PING_EVERY_MS = 1_000;
const PINGS_MAX = 300;
const MESSAGE_MAX = 1_000;
const ALREADY_STARTED = 304;
const CODES = new Map<number | undefined, FailureCode>([
  [undefined, "unavailable"],
  [400, "invalid"],
  [404, "not_found"],
  [409, "conflict"],
]);

/** The connection to dockerd or Podman. Every request has a time limit, and its errors become failures. */
export class Daemon {
  readonly api: Docker;
  readonly #timers: Timers;

  constructor(endpoint: Endpoint, timers: Timers) {
    const connection = connectionTo(endpoint);
    this.api = new Docker({ ...connection, protocol: connection.cert ? "https" : "http" });
    this.#timers = timers;
  }

  /**
   * Sends a request. `what` completes the error message "failed to …". Fails with `unavailable` if the daemon does not
   * answer.
   */
  call<T>(
    what: string,
    request: (api: Docker, abortSignal: AbortSignal) => Promise<T>,
    limitMs = ANSWER_MS,
  ): Promise<Result<T>> {
    return new Promise((resolve) => {
      const abort = new AbortController();
      const timer = timeLimit(this.#timers, limitMs, () => {
        resolve(err("unavailable", `failed to ${what}: the daemon does not answer`));
        abort.abort();
      });
      void request(this.api, abort.signal)
        .then(ok, (cause: unknown) => daemonFailure(what, cause))
        .then(resolve)
        .finally(() => timer.cancel());
    });
  }

  ping(): Promise<Result<unknown>> {
    const request = async (_: Docker, signal: AbortSignal) =>
      (await this.stream("GET", "/_ping", {}, signal)).toArray();
    return this.call("reach the daemon", request, PING_ANSWER_MS);
  }

  inspect(id: string, limitMs = ANSWER_MS): Promise<Result<Docker.ContainerInspectInfo>> {
    return this.call(
      "inspect the container",
      (api, abortSignal) => api.getContainer(id).inspect({ abortSignal }),
      limitMs,
    );
  }

  /**
   * Creates a container. Query and body are passed separately, because dockerode would otherwise repeat the whole body
   * in the URL, where the secrets of a task could be logged.
   */
  async create(name: string, body: Docker.ContainerCreateOptions): Promise<Result<string>> {
    const parts = { _query: { name }, _body: body };
    const created = await this.call("create the container", (api, abortSignal) =>
      api.createContainer({ ...parts, abortSignal }),
    );
    return created.ok ? ok(created.value.id) : created;
  }

  async start(id: string): Promise<Result<Docker.ContainerInspectInfo>> {
    const started = await this.call("start the container", (api, abortSignal) =>
      api
        .getContainer(id)
        .start({ abortSignal })
        .catch((error: Error & { statusCode?: number }) => {
          if (error.statusCode !== ALREADY_STARTED) throw error;
        }),
    );
    return started.ok ? this.inspect(id) : started;
  }

  kill(id: string, signal: string): Promise<Result<unknown>> {
    return this.call(`send ${signal}`, (api, abortSignal) => api.getContainer(id).kill({ signal, abortSignal }));
  }

  /** Removes a container and its anonymous volumes, even if it is running. A missing container is not an error. */
  async remove(id: string): Promise<Result<void>> {
    const removed = await this.call("remove the container", (api) =>
      api.getContainer(id).remove({ force: true, v: true }),
    );
    return removed.ok || removed.failure.code === "not_found" ? ok(undefined) : removed;
  }

  /**
   * Opens a response stream without a time limit, and throws on failure. The methods `wait` and `logs` of dockerode
   * collect such responses in memory, and never return if the daemon dies in the middle of one.
   */
  stream(method: "GET" | "POST", path: string, query: object, abortSignal: AbortSignal): Promise<Readable> {
    const options = { _query: query, _body: {} };
    const request = { method, path: `${path}?`, options, isStream: true, statusCodes: { 200: true }, abortSignal };
    return new Promise((resolve, reject) => {
      this.api.modem.dial(request, (error, answer) => (error ? reject(error) : resolve(answer as Readable)));
    });
  }

  /**
   * Waits until the daemon answers again after a connection has broken, and returns false if it stays down. The first
   * pause gives a request that is still in flight time to take effect.
   */
  async comesBack(signal: AbortSignal): Promise<boolean> {
    for (let pings = 0; pings < PINGS_MAX; pings++) {
      await this.pause(PING_EVERY_MS, signal);
      if (signal.aborted) return false;
      if ((await this.ping()).ok) return true;
    }
    return false;
  }

  /** Waits before the next attempt, but no longer than until `signal` aborts. */
  pause(delayMs: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#timers, delayMs, signal);
  }
}

export function daemonFailure(what: string, cause: unknown): Result<never> {
  const { statusCode, message } = cause as Error & { readonly statusCode?: number };
  const reason = message.replace(/^\(HTTP code \d+\) .*? - /, "").trim();
  return err(CODES.get(statusCode) ?? "io", `failed to ${what}: ${reason.slice(0, MESSAGE_MAX)}`);
}
