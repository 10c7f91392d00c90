import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { compileChain, Entries } from "#core/native-mesh";
import { logBook } from "#test/models";
import { conformanceFolder, isConformancePresent } from "#test/support";

interface Exchange {
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly json?: { Kind?: string; Name?: string };
  };
  readonly response: { readonly status: number; readonly json?: unknown };
}

/** Consul 1.8.7 accepts these entries although they cannot work as written. Drover must refuse them. */
const REFUSED_ON_PURPOSE = /"Name":"(other|l3|l4|odd)"|"Weight":-10|"Checks":true/;
/** Consul 1.8.7 refuses this field, which was added in a later version. Drover accepts it because it is empty. */
const ACCEPTED_ON_PURPOSE = /"UpstreamConfig":\{\}/;

/**
 * Removes the fields that are not compared: `Namespace`, and `Weight` if the recorded chain includes the splitter with
 * a negative weight, which Drover refuses.
 */
function comparable(chain: unknown, hasNegativeWeights: boolean): unknown {
  const skipped = new Set(["Namespace", ...(hasNegativeWeights ? ["Weight"] : [])]);
  return JSON.parse(JSON.stringify(chain), (key, value: unknown) => (skipped.has(key) ? undefined : value));
}

test.skipIf(!isConformancePresent("consul"))(
  "entries are accepted, refused and compiled as Consul's recordings show",
  () => {
    const file = join(conformanceFolder("consul"), "config-entries-discovery-chain.json");
    const { exchanges } = JSON.parse(readFileSync(file, "utf8")) as { exchanges: Exchange[] };
    const book = logBook();
    const { store } = book;
    const counts = { writes: 0, chains: 0 };
    for (const { request, response } of exchanges) {
      const [, area, first = "", name = "", query = ""] =
        /^\/v1\/([\w-]+)\/?([\w-]*)\/?([\w-]*)\??(.*)$/.exec(request.path) ?? [];
      const json = JSON.stringify(request.json ?? null);
      const common = { namespace: "default", checkIndex: null };
      if (request.method === "PUT" && query === "") {
        const isAccepted =
          ACCEPTED_ON_PURPOSE.test(json) || (response.status === 200 && !REFUSED_ON_PURPOSE.test(json));
        expect(book.apply({ name: "meshEntryPut", payload: { ...common, json } }).outcome.ok, json).toBe(isAccepted);
        counts.writes++;
      } else if (request.method === "DELETE" && store.mesh.entry("default", first, name)) {
        const { outcome } = book.apply({ name: "meshEntryDelete", payload: { ...common, kind: first, name } });
        expect(outcome.ok, request.path).toBe(response.status === 200);
      } else if (request.method === "GET" && area === "discovery-chain") {
        const place = {
          trustDomain: "<trust-domain>",
          datacenter: "dc1",
          targetDatacenter: /compile-dc=(\w+)/.exec(query)?.[1] ?? "dc1",
        };
        const recorded = (response.json as { Chain: unknown }).Chain;
        const isNegative = /"Weight":-/.test(JSON.stringify(recorded));
        const compiled = orThrow(compileChain(new Entries(store, "default"), first, place));
        expect(comparable(compiled, isNegative), request.path).toEqual(comparable(recorded, isNegative));
        counts.chains++;
      }
    }
    expect(counts.writes).toBeGreaterThan(45);
    expect(counts.chains).toBeGreaterThan(11);
  },
);
