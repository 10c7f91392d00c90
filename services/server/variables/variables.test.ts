import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { err, type Logger, ok, orThrow, Prng, type Result } from "#core/base";
import { type Command, persist, restore, stateHash } from "#core/fsm";
import { Namespace, Variable, VariableChange } from "#core/model";
import { empty } from "#core/schema";
import { FileWrapper, Keyring } from "#server/keyring";
import { ManualTime } from "#test/clients";
import { logBook, regionBook, sampleJob, sampleNode } from "#test/models";
import { until } from "#test/support";
import { checkNodeAccess, Variables } from "./mod.ts";

const folder = mkdtempSync(join(tmpdir(), "drover-variables-"));
const wrapper = new FileWrapper(join(folder, "keystore"));
const logger: Logger = { log: () => undefined, child: () => logger };
afterAll(() => rmSync(folder, { recursive: true }));

function sent(more: Partial<Variable> = {}): Variable {
  return empty(Variable, { namespace: "default", path: "a", items: { key: "value" }, ...more });
}

class Server {
  readonly book = logBook();
  readonly time = new ManualTime();
  /**
   * A hook that runs once, after the next proposal and before its entry is applied. If it fails, so does the proposal.
   */
  beforeNextEntry: (() => Promise<Result<unknown>>) | undefined;
  readonly #ports = {
    store: () => this.book.machine.store,
    propose: (command: Command) => this.propose(command),
    timers: this.time,
    random: new Prng(1),
  };
  readonly keyring = new Keyring(
    { ...this.#ports, wrapper, logger, clock: this.time },
    { intervalMs: 1e9, garbageAgeMs: 1e9, rotationAgeMs: 1e9 },
  );
  variables = this.#open();

  async propose(command: Command) {
    const before = this.beforeNextEntry;
    this.beforeNextEntry = undefined;
    const allowed = await before?.();
    if (allowed?.ok === false) return allowed;
    const { changes, outcome } = this.book.apply(command);
    this.variables.locks.changed(changes);
    return outcome.ok ? ok({ index: changes.index, outcome: outcome.value }) : outcome;
  }

  restartFromSnapshot(): void {
    const { machine } = this.book;
    const hash = stateHash(machine.store);
    using snapshot = persist(machine.store);
    this.variables.locks.lead(false);
    machine.replace(orThrow(restore(snapshot)));
    expect(stateHash(machine.store)).toBe(hash);
    this.variables = this.#open();
  }

  stored(path = "a") {
    return this.book.machine.store.variables.get("default", path)!;
  }

  async items(path?: string) {
    return orThrow(await this.variables.decrypt(this.stored(path))).items;
  }

  /** Returns the id of the lock, or an empty string if it is not free. */
  async acquire(): Promise<string> {
    const { kind, variable } = orThrow(
      await this.variables.acquire(sent({ items: null, lock: { id: "", ttl: "60s", lockDelay: 20e9 } })),
    );
    return kind === "changed" ? variable!.lock!.id : "";
  }

  renews(id: string): boolean {
    return this.variables.locks.renew("default", "a", id).ok;
  }

  writeAs(id: string) {
    return this.variables.put(sent({ lock: { id, ttl: "", lockDelay: "" } }), null);
  }

  /** Returns the id of the key that was active before. */
  async rotate(): Promise<string> {
    const { keyId } = orThrow(await this.keyring.keys.active());
    orThrow(await this.keyring.keys.rotate({}));
    return keyId;
  }

  #open(): Variables {
    const variables = new Variables({ ...this.#ports, cipher: this.keyring, diskRefusal: () => undefined });
    variables.locks.lead(true);
    return variables;
  }
}

describe("a lock", () => {
  test("lasts while it is renewed, and neither renewals nor refusals enter the log", async () => {
    const server = new Server();
    const id = await server.acquire();
    for (let round = 0; round < 3; round++) {
      await server.time.pass(59_999);
      expect([await server.acquire(), server.renews(id)]).toEqual(["", true]);
    }
    expect(orThrow(await server.variables.delete("default", "a", null)).kind).toBe("locked");
    expect(server.book.entries).toHaveLength(1);
  });

  test("goes to one of many callers who ask at once", async () => {
    const server = new Server();
    const ids = await Promise.all(Array.from({ length: 10 }, () => server.acquire()));
    expect(ids.filter((id) => id !== "")).toEqual([server.stored().lock?.id]);
  });

  test("belongs to nobody during its delay, and its old holder can never write again", async () => {
    const server = new Server();
    await server.variables.put(sent(), null);
    const id = await server.acquire();
    await server.time.pass(79_999);
    expect([await server.acquire(), server.renews(id), orThrow(await server.writeAs(id)).kind]).toEqual([
      "",
      false,
      "locked",
    ]);
    await server.time.pass(1);
    expect(orThrow(await server.writeAs(id)).kind).toBe("locked");
    expect(await server.acquire()).not.toBe("");
    expect(await server.items()).toEqual({ key: "value" });
  });

  test("starts its TTL and its delay again when the server restarts", async () => {
    const server = new Server();
    const id = await server.acquire();
    await server.time.pass(50_000);
    server.restartFromSnapshot();
    await server.time.pass(59_999);
    expect(server.stored().lock).toMatchObject({ id, isExpired: false });
    await server.time.pass(10_000);
    server.restartFromSnapshot();
    await server.time.pass(19_999);
    expect([await server.acquire(), server.renews(id)]).toEqual(["", false]);
    await server.time.pass(1);
    expect(server.stored().lock).toBeNull();
  });

  test("cannot be renewed while the log refuses its expiry, and expires afterwards", async () => {
    const server = new Server();
    const id = await server.acquire();
    server.beforeNextEntry = async () => err("unavailable", "the log is busy");
    await server.time.pass(60_000);
    expect([server.stored().lock?.isExpired, server.renews(id)]).toEqual([false, false]);
    await server.time.pass(21_000);
    expect(server.stored().lock).toBeNull();
  });

  test("keeps its whole TTL if a write of the holder overtakes its expiry", async () => {
    const server = new Server();
    const id = await server.acquire();
    await server.writeAs(id);
    server.beforeNextEntry = () => server.writeAs(id);
    await server.time.pass(119_999);
    expect(server.renews(id)).toBe(true);
  });
});

describe("the encryption of variables", () => {
  test("moves to a new key without changing indexes or undoing a concurrent write", async () => {
    const server = new Server();
    for (let number = 0; number < 200; number++) await server.variables.put(sent({ path: `v${number}` }), null);
    const { modifyIndex } = server.stored("v99");
    const old = await server.rotate();
    expect(await server.keyring.remove(old, false)).toMatchObject({
      failure: { hint: expect.stringContaining("variables use") },
    });
    server.beforeNextEntry = () => server.variables.put(sent({ path: "v0", items: { key: "newer" } }), null);
    orThrow(await server.variables.reencrypt(old));
    orThrow(await server.keyring.remove(old, false));
    expect([await server.items("v0"), await server.items("v99")]).toEqual([{ key: "newer" }, { key: "value" }]);
    expect(server.stored("v99").modifyIndex).toBe(modifyIndex);
  });

  test("re-encrypts a write with the old key that reaches the log late in a full rotation", async () => {
    const server = new Server();
    server.keyring.addUser(server.variables);
    await server.variables.put(sent(), null);
    const payload = empty(VariableChange, {
      operation: "put",
      namespace: "default",
      path: "a",
      encrypted: server.stored().encrypted,
    });
    await server.variables.delete("default", "a", null);
    const { keyId } = orThrow(await server.keyring.keys.active());
    await server.keyring.keys.rotate({ isFull: true });
    server.beforeNextEntry = () => server.propose({ name: "variableChange", payload });
    server.keyring.lead(true);
    await until("the old key is inactive", () => orThrow(server.keyring.keys.find(keyId)).state === "inactive");
    orThrow(await server.keyring.remove(keyId, true));
    expect(await server.items()).toEqual({ key: "value" });
  });

  test("refuses a write whose key is removed before it reaches the log", async () => {
    const server = new Server();
    await server.keyring.keys.active();
    server.beforeNextEntry = async () => server.keyring.remove(await server.rotate(), false);
    expect(await server.variables.put(sent(), null)).toMatchObject({ failure: { code: "unavailable" } });
    expect(server.stored()).toBeUndefined();
  });

  test("ties the items to their path and namespace", async () => {
    const server = new Server();
    await server.variables.put(sent(), null);
    for (const moved of [{ path: "b" }, { namespace: "other" }])
      expect(await server.variables.decrypt({ ...server.stored(), ...moved })).toMatchObject({
        failure: { code: "corrupt" },
      });
  });
});

test("a namespace cannot be deleted while it has variables", async () => {
  const server = new Server();
  const remove = () => server.propose({ name: "namespaceDelete", payload: { name: "web", region: "global" } });
  await server.propose({ name: "namespacePut", payload: { namespace: empty(Namespace, { name: "web" }) } });
  await server.variables.put(sent({ namespace: "web" }), null);
  expect(await remove()).toMatchObject({ failure: { message: expect.stringContaining("has variables") } });
  await server.variables.delete("web", "a", null);
  expect((await remove()).ok).toBe(true);
});

test("a node reads only with its secret, and only in the namespaces of its unfinished allocations", () => {
  const node = sampleNode(1);
  const book = regionBook([node], [sampleJob()]);
  const mayRead = (namespace: string, secret = node.secretId.reveal("authenticate")) =>
    checkNodeAccess(book.store, `${node.id}:${secret}`, namespace).ok;
  expect(mayRead("default")).toBe(false);
  book.run({ jobId: "web" });
  expect([mayRead("default"), mayRead("default", "wrong"), mayRead("other"), mayRead("*")]).toEqual([
    true,
    false,
    false,
    false,
  ]);
  for (const slot of book.slots("web"))
    book.store.setAllocationStatuses(slot, "client", { desired: "run", client: "complete", timeMs: 1 });
  expect(mayRead("default")).toBe(false);
});
