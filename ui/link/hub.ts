import { CallerQuota } from "#core/api";
import { failureOf } from "#core/base";
import { Allowance } from "./allowance.ts";
import { Channel } from "./channel.ts";
import type { Answer, Question, Request, ToHub, ToTab } from "./messages.ts";
import { followQuery } from "./queries.ts";
import { followEvents, followGrowth } from "./streams.ts";

/** By default, an agent lets 75 queries from one address wait. The rest is left for the user's commands. */
const WAITING_MAX = 66;
/** A live answer is kept for this long after its last listener has left, because the next page often needs it too. */
const LINGER_MS = 3000;
const REQUEST_TIMEOUT_MS = 60_000;
/** A tab that crashes or is frozen cannot say so. It is dropped if it does not answer within this time. */
const ROLL_CALL_MS = 60_000;

interface Subscription {
  readonly listeners: Set<(answer: Answer) => void>;
  readonly ended: AbortController;
  answer?: Answer;
  linger?: ReturnType<typeof setTimeout>;
}

interface Tab {
  readonly cancels: Map<number, () => void>;
  isPresent: boolean;
}

/** Serves all tabs through one connection, and asks each distinct question only once. */
export class Hub {
  readonly #channel = new Channel((isConnected) => this.#connectionChanged(isConnected));
  readonly #waiting = new CallerQuota(WAITING_MAX);
  readonly #allowance = new Allowance();
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #tabs = new Map<MessagePort, Tab>();
  #lostAtMs: number | undefined;

  constructor() {
    this.#channel.prepare();
    setInterval(() => this.#callRoll(), ROLL_CALL_MS);
  }

  accept(port: MessagePort): void {
    port.addEventListener("message", ({ data }: MessageEvent<ToHub>) => this.#received(port, data));
    port.start();
  }

  #received(port: MessagePort, message: ToHub): void {
    if (message.kind === "leaving") return this.#drop(port);
    const tab = this.#tabs.get(port) ?? this.#welcome(port);
    tab.isPresent = true;
    if (message.kind === "acted") this.#allowance.refill();
    if (message.kind === "request") void this.#request(port, message.id, message.request);
    if (message.kind !== "watch" && message.kind !== "cancel") return;
    const { id } = message;
    tab.cancels.get(id)?.();
    if (message.kind === "cancel") return void tab.cancels.delete(id);
    tab.cancels.set(
      id,
      this.#subscribe(message.question, (answer) => tell(port, { kind: "answer", id, answer })),
    );
  }

  #welcome(port: MessagePort): Tab {
    const tab: Tab = { cancels: new Map(), isPresent: true };
    this.#tabs.set(port, tab);
    tell(port, { kind: "connection", lostAtMs: this.#lostAtMs });
    return tab;
  }

  async #request(port: MessagePort, id: number, request: Request): Promise<void> {
    const response = await this.#channel.read(request, AbortSignal.timeout(REQUEST_TIMEOUT_MS));
    tell(port, { kind: "response", id, response });
  }

  #subscribe(question: Question, listener: (answer: Answer) => void): () => void {
    const key = JSON.stringify(question);
    const subscription = this.#subscriptions.get(key) ?? this.#start(question);
    this.#subscriptions.set(key, subscription);
    clearTimeout(subscription.linger);
    subscription.listeners.add(listener);
    if (subscription.answer) listener(subscription.answer);
    const end = (): void => {
      this.#subscriptions.delete(key);
      subscription.ended.abort();
    };
    return () => {
      subscription.listeners.delete(listener);
      if (subscription.listeners.size > 0) return;
      if (question.mode === "live") subscription.linger = setTimeout(end, LINGER_MS);
      else end();
    };
  }

  #start(question: Question): Subscription {
    const subscription: Subscription = { listeners: new Set(), ended: new AbortController() };
    const publish = (answer: Answer): void => {
      subscription.answer = answer;
      for (const listener of subscription.listeners) listener(answer);
    };
    const source = question.mode === "events" ? followEvents : question.mode === "growth" ? followGrowth : followQuery;
    const ports = {
      channel: this.#channel,
      waiting: this.#waiting,
      allowance: this.#allowance,
      publish,
      signal: subscription.ended.signal,
    };
    source(question, ports).catch((error: unknown) => publish({ views: [], failure: failureOf(error) }));
    return subscription;
  }

  #connectionChanged(isConnected: boolean): void {
    this.#lostAtMs = isConnected ? undefined : (this.#lostAtMs ?? Date.now());
    for (const port of this.#tabs.keys()) tell(port, { kind: "connection", lostAtMs: this.#lostAtMs });
  }

  #callRoll(): void {
    for (const [port, tab] of this.#tabs) {
      tell(port, { kind: tab.isPresent ? "roll-call" : "dropped" });
      if (!tab.isPresent) this.#drop(port);
      tab.isPresent = false;
    }
  }

  #drop(port: MessagePort): void {
    for (const cancel of this.#tabs.get(port)?.cancels.values() ?? []) cancel();
    this.#tabs.delete(port);
  }
}

function tell(port: MessagePort, message: ToTab): void {
  port.postMessage(message);
}
