import { expect, test } from "vitest";
import { AclPolicy } from "#core/model";
import { empty } from "#core/schema";
import { noRestoration, Store } from "#core/store";
import { Callers } from "./callers.ts";

test("a restored policy replaces a cached one with the same name and index", () => {
  const callers = new Callers();
  const mayRead = (policy: string, restoreIndex: number): boolean => {
    const store = new Store();
    store.restoration = { ...noRestoration, index: restoreIndex };
    store.begin(5);
    store.policies.put(empty(AclPolicy, { name: "anonymous", rules: `namespace "default" { policy = "${policy}" }` }));
    return callers.anonymous(store).permissions.inNamespace("default", "read-job");
  };
  expect([mayRead("read", 0), mayRead("deny", 9)]).toEqual([true, false]);
});
