import { ok, type Result } from "#core/base";
import { AllocListStub, NodeListStub } from "#core/model";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { visitRows } from "./pages.ts";

export const command: Command = {
  path: ["operator", "utilization"],
  summary: "Show how much of each node pool is allocated",
  usage: "[options]",
  help: "Adds up the resources of the ready nodes in each node pool, and shows how much is used by the allocations that you may read.\nNothing is sent to anybody.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

const FIGURES = { Nodes: 0, Allocations: 0, CPUAllocated: 0, CPU: 0, MemoryMBAllocated: 0, MemoryMB: 0 };
type Pool = typeof FIGURES & { readonly NodePool: string };

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const pools = await measure(context);
  if (!pools.ok) return fail(context, "Error reading the utilization: ", pools.failure);
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(pools.value));
  const rows = pools.value.map((pool) => [
    pool.NodePool,
    pool.Nodes,
    pool.Allocations,
    share(pool.CPUAllocated, pool.CPU, "MHz"),
    share(pool.MemoryMBAllocated, pool.MemoryMB, "MiB"),
  ]);
  context.io.out(`${columns([["Node Pool", "Nodes", "Allocations", "CPU", "Memory"], ...rows])}\n`);
  return 0;
}

function share(part: number, whole: number, unit: string): string {
  return `${part}/${whole} ${unit} (${Math.round((100 * part) / Math.max(1, whole))}%)`;
}

async function measure(context: Context): Promise<Result<Pool[]>> {
  const [pools, poolOfNode] = [new Map<string, Pool>(), new Map<string, Pool>()];
  const ready = { resources: true, filter: 'Status == "ready"' };
  const nodes = await visitRows(context, "nodes.list", NodeListStub, ready, (node) => {
    const { id, nodePool, nodeResources: total, reservedResources: reserved } = node;
    const pool = pools.get(nodePool) ?? { NodePool: nodePool, ...FIGURES };
    pools.set(nodePool, pool);
    poolOfNode.set(id, pool);
    pool.Nodes++;
    pool.CPU += (total?.cpu.cpuShares ?? 0) - (reserved?.cpu.cpuShares ?? 0);
    pool.MemoryMB += (total?.memory.memoryMb ?? 0) - (reserved?.memory.memoryMb ?? 0);
  });
  if (!nodes.ok) return nodes;
  const filter = 'ClientStatus == "running" or ClientStatus == "pending"';
  const live = { namespace: context.namespace || "*", resources: true, task_states: false, filter };
  const allocations = await visitRows(
    context,
    "allocations.list",
    AllocListStub,
    live,
    ({ nodeId, allocatedResources }) => {
      const pool = poolOfNode.get(nodeId);
      if (!pool) return;
      pool.Allocations++;
      for (const { cpu, memory } of Object.values(allocatedResources?.tasks ?? {})) {
        pool.CPUAllocated += cpu.cpuShares;
        pool.MemoryMBAllocated += memory.memoryMb;
      }
    },
  );
  return allocations.ok
    ? ok([...pools.values()].toSorted((left, right) => left.NodePool.localeCompare(right.NodePool)))
    : allocations;
}
