import { type Failure, failure } from "#core/base";
import { consulAnswer, type Dependency } from "#core/template";
import type { ConsulObserver, ConsulQuery } from "#client/consul";
import type { TaskShare } from "./budget.ts";
import { consulQueryOf } from "./consul-queries.ts";
import { type OnAnswer, refusedWatch, type SourceWatch } from "./task-watches.ts";

/** Watches a query with the cluster and the token of one task. */
export type WatchConsul = (query: ConsulQuery, observer: ConsulObserver) => Disposable;

interface ConsulAccess {
  readonly watch: WatchConsul;
  readonly share: TaskShare;
}

type NodeDependency = Extract<Dependency, { readonly kind: "node" }>;

export function watchConsul(consul: ConsulAccess, dependency: Dependency, onAnswer: OnAnswer): SourceWatch {
  if (dependency.kind === "node" && dependency.node === "") return watchOwnNode(consul, dependency, onAnswer);
  if (dependency.kind === "datacenters" && dependency.ignoresFailing)
    return watchReachable(consul, dependency, onAnswer);
  const query = consulQueryOf(dependency);
  if (query.path.split("/").includes("..")) return refusedWatch('a path in Consul must not contain ".."', onAnswer);
  return watchBody(consul, query, (body, text) => {
    const hasKeys = dependency.kind === "key" || dependency.kind === "keyList";
    onAnswer(consulAnswer(dependency, hasKeys ? decodedKeys(body) : body), {
      version: versionOf(text),
      responseLength: text.length,
    });
  });
}

/**
 * Watches a query, and passes each parsed response to `use`. While Consul is unavailable or refuses the query, the
 * templates keep the last value.
 */
function watchBody(consul: ConsulAccess, query: ConsulQuery, use: (body: unknown, text: string) => void): SourceWatch {
  let problem: Failure | undefined;
  let isAnonymous = false;
  let unread: { readonly text: string | undefined } | undefined;
  const read = (): void => {
    if (unread === undefined) return;
    const { text } = unread;
    unread = undefined;
    try {
      use(text === undefined ? undefined : JSON.parse(text), text ?? "");
    } catch {
      // The original error is dropped, because it may quote the response, which may contain secrets.
      problem = failure("corrupt", "the response is not in Consul's format; check the address of the consul block");
    }
  };
  const watch = consul.watch(query, {
    changed({ text }) {
      const isQueued = unread !== undefined;
      problem = undefined;
      unread = { text };
      // Thousands of watches may share this response, and each of them parses it.
      if (!isQueued) void consul.share.inTurn(read);
    },
    degraded: (reason) => void (problem = reason),
    recovered: () => void (problem = undefined),
    anonymous: (is) => void (isAnonymous = is),
  });
  const stop = (): void => {
    unread = undefined;
    watch[Symbol.dispose]();
  };
  return { stop, condition: () => ({ problem, isAnonymous }) };
}

function decodedKeys(body: unknown): unknown {
  const rows = body as readonly { readonly Value: string | null }[] | undefined;
  return rows?.map((row) => ({ ...row, Value: Buffer.from(row.Value ?? "", "base64").toString() }));
}

/** Returns the index of the newest object in a response. */
function versionOf(text: string): string | undefined {
  let newest = 0;
  for (const [, index] of text.matchAll(/"ModifyIndex": ?(\d+)/g)) newest = Math.max(newest, Number(index));
  return newest === 0 ? undefined : `index ${newest}`;
}

function watchOwnNode(consul: ConsulAccess, dependency: NodeDependency, onAnswer: OnAnswer): SourceWatch {
  let current = watchBody(consul, { path: "/agent/self", by: "hash", needs: "agent:read" }, (body) => {
    const node = (body as { Config: { NodeName: string } }).Config.NodeName;
    current.stop();
    current = watchConsul(consul, { ...dependency, node }, onAnswer);
  });
  return { stop: () => current.stop(), condition: () => current.condition?.() ?? {} };
}

/** Lists the datacenters whose catalog answers. */
function watchReachable(consul: ConsulAccess, dependency: Dependency, onAnswer: OnAnswer): SourceWatch {
  let probes: Disposable[] = [];
  const stopProbes = (): void => probes.forEach((probe) => probe[Symbol.dispose]());
  const list = watchBody(consul, consulQueryOf(dependency), (body) => {
    const names = body as readonly string[];
    const reached = new Map<string, boolean>();
    const note = (name: string, answers: boolean) => (): void => {
      reached.set(name, answers);
      const reachable = names.filter((each) => reached.get(each));
      // If no datacenter answers, the local Consul agent is down, and the last list remains valid.
      if (reached.size === names.length && reachable.length > 0) onAnswer(consulAnswer(dependency, reachable));
    };
    stopProbes();
    probes = names.map((dc) =>
      consul.watch(
        { path: "/catalog/services", query: { dc }, by: "index" },
        { changed: note(dc, true), recovered: note(dc, true), degraded: note(dc, false) },
      ),
    );
  });
  const stop = (): void => {
    list.stop();
    stopProbes();
  };
  return { ...list, stop };
}
