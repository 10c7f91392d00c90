import { describe, expect, test } from "vitest";
import { type Caller, uncheckedCaller } from "#core/acl";
import { CallerQuota } from "#core/api";
import { err, ok } from "#core/base";
import { Store, Watches, watchKey } from "#core/store";
import { realTimers } from "#test/clients";
import { YieldQueue } from "./json-list.ts";
import { AnswerMemory, listLengthQuota } from "./answer-memory.ts";
import { Cancellation } from "./cancellation.ts";
import type { HttpPorts } from "./ports.ts";
import { answer, type Query } from "./read.ts";
import type { Reply } from "./reply.ts";
import type { ApiRequest } from "./request.ts";
import { respond } from "./respond.ts";
import { Wakeups } from "./wakeups.ts";

/** Runs blocking queries, and counts how often an answer is encoded. Each answer contains that count. */
class Readers {
  encodings = 0;
  encodingMs = 0;
  failingEncoding = 0;
  throwingEncoding = 0;
  readonly cancellation = new Cancellation();
  readonly parked = new CallerQuota(Number.POSITIVE_INFINITY);
  readonly #store = new Store();
  readonly #watches = new Watches();
  readonly #ports = {
    state: {
      store: () => this.#store,
      watches: this.#watches,
      contact: () => ({ knownLeader: true, lastContactMs: 0 }),
    },
    route: { atEndOfTerm: () => () => undefined },
    parked: this.parked,
    wakeups: new Wakeups(),
    timers: realTimers,
  } as unknown as HttpPorts;

  ask(search = "", caller: Caller = uncheckedCaller, isSameForAll = false): Promise<Reply> {
    const json = () => {
      if (this.encodingMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, this.encodingMs);
      if (++this.encodings === this.throwingEncoding) throw new Error("a fault");
      return this.encodings === this.failingEncoding ? err("cancelled", "gone") : ok(String(this.encodings));
    };
    const query: Query = {
      watch: [watchKey.table("nodes")],
      find: ({ lastIndex }) => ok({ index: lastIndex, json }),
      isSameForAll,
    };
    const [cancellation, memory] = [this.cancellation, new AnswerMemory(listLengthQuota(), "")];
    const request = { address: "", search, caller, cancellation, memory, options: { minIndex: 1, waitMs: 60_000 } };
    return answer(query, request as ApiRequest, this.#ports);
  }

  write(): void {
    this.#store.begin(2);
    this.#store.deleteNode("node");
    this.#watches.notify(this.#store.finish(), this.#store);
  }
}

describe("the blocking queries that one write wakes", () => {
  test("share one encoded and compressed answer, and take several turns of the event loop", async () => {
    const readers = new Readers();
    let answered = 0;
    const replies = Array.from({ length: 1000 }, (_, at) =>
      readers.ask(`?index=1&wait=${at}s`).finally(() => answered++),
    );
    readers.write();
    await new Promise(setImmediate);
    expect(answered).toBeLessThan(200);
    const options = { pretty: false, gzip: true, extraHeaders: {}, yieldQueue: new YieldQueue() };
    const sent = await Promise.all(replies.map(async (reply) => (await respond(await reply, options)).body));
    expect([readers.encodings, new Set(sent).size]).toEqual([1, 1]);
  });

  test("take several turns if they are few but slow", async () => {
    const readers = Object.assign(new Readers(), { encodingMs: 11 });
    const replies = ["?a", "?b", "?c", "?d"].map((search) => readers.ask(search));
    readers.write();
    await new Promise(setImmediate);
    expect(readers.encodings).toBeLessThan(3);
    await Promise.all(replies);
  });

  test.each([
    ["do not share an answer between questions", "?filter=a", uncheckedCaller, false, 2],
    ["do not share an answer between callers", "", { ...uncheckedCaller, accessorId: "other" }, false, 2],
    ["share an answer that is the same for all callers", "", { ...uncheckedCaller, accessorId: "other" }, true, 1],
  ])("%s", async (_, search, caller, isSameForAll, encodings) => {
    const readers = new Readers();
    const replies = [readers.ask("", uncheckedCaller, isSameForAll), readers.ask(search, caller, isSameForAll)];
    readers.write();
    await Promise.all(replies);
    expect(readers.encodings).toBe(encodings);
  });

  test("do not share an answer if one question has `?index=` inside a parameter value", async () => {
    const readers = new Readers();
    const replies = ["?choose=1|a?index=1", "?choose=1|a"].map((search) => readers.ask(search, uncheckedCaller, true));
    readers.write();
    await Promise.all(replies);
    expect(readers.encodings).toBe(2);
  });

  test("give up their places once, also if they fail or their callers hang up at the same time", async () => {
    const readers = Object.assign(new Readers(), { throwingEncoding: 1 });
    const replies = Promise.allSettled([readers.ask("?a"), readers.ask("?b")]);
    readers.write();
    readers.cancellation.cancel();
    expect((await replies).map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
    expect([readers.encodings, readers.parked.held("")]).toEqual([2, 0]);
  });

  test("do not share a failure", async () => {
    const readers = Object.assign(new Readers(), { failingEncoding: 1 });
    const replies = [readers.ask(), readers.ask()];
    readers.write();
    expect((await Promise.all(replies)).map(({ kind }) => kind)).toEqual(["text", "json"]);
  });
});
