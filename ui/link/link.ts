import { signal } from "@preact/signals";
import type { Result } from "#core/base";
import type { Answer, Question, Request, Response, ToHub, ToTab } from "./messages.ts";

/** Connects a tab to the hub. */
export class Link {
  /** The time at which the connection to the agent broke, while it is broken. */
  readonly lostAtMs = signal<number | undefined>(undefined);
  readonly #port = hubPort();
  readonly #watches = new Map<number, { readonly question: Question; readonly listener: (answer: Answer) => void }>();
  readonly #requests = new Map<number, (response: Result<Response>) => void>();
  /** The watches that the hub does not serve while this tab is hidden. */
  readonly #resting = new Set<number>();
  #lastId = 0;

  constructor() {
    this.#port.addEventListener("message", ({ data }: MessageEvent<ToTab>) => this.#received(data));
    this.#port.start();
    addEventListener("pagehide", () => this.#tell({ kind: "leaving" }));
    addEventListener("pageshow", ({ persisted }) => persisted && this.#watchAgain());
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) for (const id of this.#watches.keys()) this.#rest(id);
      else this.#watchAgain([...this.#resting]);
    });
  }

  /** Calls `listener` with each new answer, until the returned function is called. */
  watch(question: Question, listener: (answer: Answer) => void): () => void {
    const id = ++this.#lastId;
    this.#watches.set(id, { question, listener });
    this.#tell({ kind: "watch", id, question });
    return () => {
      this.#watches.delete(id);
      this.#resting.delete(id);
      this.#tell({ kind: "cancel", id });
    };
  }

  /** Sends a request that changes nothing. */
  request(request: Request): Promise<Result<Response>> {
    const id = ++this.#lastId;
    this.#tell({ kind: "request", id, request });
    return new Promise((resolve) => this.#requests.set(id, resolve));
  }

  /** Tells the hub that the user has changed something, whose effects should show without delay. */
  acted(): void {
    this.#tell({ kind: "acted" });
  }

  #received(message: ToTab): void {
    switch (message.kind) {
      case "answer":
        if (document.hidden) this.#rest(message.id);
        return this.#watches.get(message.id)?.listener(message.answer);
      case "response":
        this.#requests.get(message.id)?.(message.response);
        return void this.#requests.delete(message.id);
      case "connection":
        return void (this.lostAtMs.value = message.lostAtMs);
      case "roll-call":
        return this.#tell({ kind: "present" });
      case "dropped":
        return this.#watchAgain();
    }
  }

  /** Streams go on, because they would miss what happens in the meantime. */
  #rest(id: number): void {
    const mode = this.#watches.get(id)?.question.mode;
    if (mode !== "live" && mode !== "periodic") return;
    this.#resting.add(id);
    this.#tell({ kind: "cancel", id });
  }

  #watchAgain(ids = [...this.#watches.keys()]): void {
    for (const id of ids) {
      const question = this.#watches.get(id)?.question;
      this.#resting.delete(id);
      if (question) this.#tell({ kind: "watch", id, question });
    }
  }

  #tell(message: ToHub): void {
    this.#port.postMessage(message);
  }
}

/** In a browser without shared workers, each tab runs a hub of its own. */
function hubPort(): MessagePort {
  if (typeof SharedWorker === "function") return new SharedWorker(new URL("./worker.ts", import.meta.url)).port;
  const { port1, port2 } = new MessageChannel();
  void import("./hub.ts").then(({ Hub }) => new Hub().accept(port2));
  return port1;
}
