import { err, ok, orThrow, type Result } from "#core/base";
import type { ServerReport } from "#core/membership";
import type { Configuration } from "#core/raft";
import type { Peers } from "#server/peers";

type Servers = Configuration["members"];
type Own = Pick<ServerReport, "id" | "address" | "clusterId">;

/**
 * Fails if a server with the same id runs at another address. Raft would count the two as one voter, which could then
 * vote twice and lose entries. The other servers are called through `visitor`, which must not introduce itself with
 * this server's id. Otherwise they would conclude that the twin has moved to this server's address.
 */
export async function checkNoTwin(own: Own, servers: Servers, visitor: Peers): Promise<Result<void>> {
  const others = servers.filter(({ address }) => address !== own.address);
  const asked = others.map(({ address }) => visitor.call(address, "servers", {}).then(orThrow));
  const current = await Promise.any(asked).catch((): Servers => []);
  const elsewhere = current.find(({ id, address }) => id === own.id && address !== own.address);
  const twin = elsewhere && (await visitor.call(elsewhere.address, "report", {}));
  if (!twin?.ok || twin.value.id !== own.id || twin.value.clusterId !== own.clusterId) return ok(undefined);
  const { name, address } = twin.value;
  return err(
    "conflict",
    `server ${name} runs at ${address} with the same id, so one data directory is a copy of the other`,
    {
      field: "data_dir",
      hint: 'start this server with an empty data_dir, or see "Move or copy a server" in docs/clusters.md',
    },
  );
}
