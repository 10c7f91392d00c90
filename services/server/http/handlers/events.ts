import type { Caller } from "#core/acl";
import { failure } from "#core/base";
import { batchParts, parseTopics, type Subscription } from "#core/events";
import type { HttpPorts } from "../ports.ts";
import { failed } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

const HEARTBEAT_MS = 10_000;
const HEARTBEAT = "{}\n";

interface Reader {
  wake?: () => void;
}

const stream: Handler = ({ queryAll, namespace, caller, options, cancellation }, ports) => {
  const { signal } = cancellation;
  const { events } = ports;
  if (!events)
    return failed(failure("invalid", "the event stream is off", { hint: "set server.enable_event_broker = true" }));
  const topics = parseTopics(queryAll("topic"));
  if (!topics.ok) return failed(topics.failure);
  if (signal.aborted) return failed(failure("cancelled", "the caller has hung up"));
  const reader: Reader = {};
  const interest = { topics: topics.value, namespace, permissions: caller.permissions, owner: ownerOf(caller) };
  const subscription = events.subscribe(interest, options.minIndex, () => reader.wake?.());
  if (!subscription.ok) return failed(subscription.failure);
  const leave = (): void => {
    events.unsubscribe(subscription.value);
    reader.wake?.();
  };
  signal.addEventListener("abort", leave, { once: true });
  async function* chunks(from: Subscription): AsyncGenerator<string> {
    try {
      yield* lines(from, reader, signal, ports);
    } finally {
      leave();
    }
  }
  return {
    kind: "stream",
    contentType: "application/json",
    chunks: chunks(subscription.value),
    headers: { "Cache-Control": "no-cache" },
  };
};

/**
 * Returns the key under which a caller's streams count towards a limit: the namespace of a workload, or the policies of
 * a token. A limit for each token or identity would be easy to evade, because a team can get any number of them.
 */
function ownerOf({ kind, name, policyNames, permissions }: Caller): string | undefined {
  if (permissions.isManagement) return undefined;
  return `${kind} ${kind === "workload" ? name.split(":", 1)[0] : policyNames.join()}`;
}

async function* lines(
  subscription: Subscription,
  reader: Reader,
  signal: AbortSignal,
  ports: HttpPorts,
): AsyncGenerator<string> {
  yield HEARTBEAT;
  while (!signal.aborted) {
    const batches = subscription.take();
    if (!batches.ok) return yield `${JSON.stringify({ Error: batches.failure.message })}\n`;
    if (batches.value.length === 0 && !(await isWoken(reader, ports))) yield HEARTBEAT;
    for (const batch of batches.value) yield* ports.yieldQueue.paced(batchParts(batch));
  }
}

function isWoken(reader: Reader, { timers }: HttpPorts): Promise<boolean> {
  return new Promise((resolve) => {
    const heartbeat = timers.after(HEARTBEAT_MS, () => resolve(false));
    reader.wake = () => {
      heartbeat.cancel();
      resolve(true);
    };
  });
}

export const eventHandlers = { "events.stream": stream } satisfies Partial<Handlers>;
