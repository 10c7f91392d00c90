import type { Timers } from "#core/base";
import { type ConsulCluster, type ConsulQuestion, TaskWatch } from "#client/consul";
import { ConsulSource, type ConsulView } from "#mesh/consul";
import type { MeshSource } from "#mesh/source";

/**
 * Returns a source that asks Consul with the token of a service. Services with the same permissions share their
 * queries. The agent's own token is never used, because that token could obtain the certificate of any service.
 */
export function consulMeshSource(
  cluster: ConsulCluster,
  asker: Pick<ConsulQuestion, "workload" | "namespace">,
  timers: Timers,
): MeshSource {
  const watches: ConsulView["watches"] = {
    timers,
    watch: (query, observer) => new TaskWatch(cluster, { ...asker, query, mayBorrowToken: false }, observer),
  };
  return {
    watch(proxy, observer) {
      let current: { readonly key: string; readonly watch: Disposable } | undefined;
      // The default policy changes if Consul is restarted with other ACL settings, and no query reports that. So the
      // source is replaced whenever the policy or the datacenter in `cluster.facts` changes.
      const follow = (): void => {
        const { attributes, defaultAllow = false } = cluster.facts ?? {};
        const view = { datacenter: attributes?.["datacenter"] ?? "", defaultAllow };
        const [before, key] = [current, JSON.stringify(view)];
        if (!attributes || key === before?.key) return;
        if (before) observer.recovered();
        current = { key, watch: new ConsulSource({ ...view, watches }).watch(proxy, observer) };
        before?.watch[Symbol.dispose]();
      };
      const listening = cluster.logins.listen(follow);
      follow();
      return { [Symbol.dispose]: () => [listening, current?.watch].forEach((each) => each?.[Symbol.dispose]()) };
    },
  };
}
