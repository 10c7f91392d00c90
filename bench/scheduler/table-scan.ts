import { cpuSeconds } from "../ratio.ts";

const NODES = 10_000;
const PLACEMENTS = 300;
const TABLE_SIZE = 4096;
const [NODE_CPU, NODE_MEMORY, TASK_CPU, TASK_MEMORY] = [4000, 8192, 50, 30];
const powers = Float64Array.from({ length: TABLE_SIZE + 1 }, (_, index) => 10 ** (index / TABLE_SIZE));

/**
 * Returns the processor time of one placement by a minimal scheduler that serves as the baseline. It scores 10,000
 * nodes in typed arrays, with a lookup table for 10^x, and ignores constraints, ports and metrics.
 */
export function scanSeconds(): number {
  const [cpu, memory] = [new Float64Array(NODES), new Float64Array(NODES)];
  const seconds = cpuSeconds(() => {
    for (let round = 0; round < PLACEMENTS; round++) {
      const best = bestNode(cpu, memory);
      cpu[best] = (cpu[best] as number) + TASK_CPU;
      memory[best] = (memory[best] as number) + TASK_MEMORY;
    }
  });
  return seconds / PLACEMENTS;
}

function bestNode(cpu: Float64Array, memory: Float64Array): number {
  let best = 0;
  let bestScore = -1;
  for (let node = 0; node < NODES; node++) {
    const freeCpu = 1 - ((cpu[node] as number) + TASK_CPU) / NODE_CPU;
    const freeMemory = 1 - ((memory[node] as number) + TASK_MEMORY) / NODE_MEMORY;
    if (freeCpu < 0 || freeMemory < 0) continue;
    const score =
      20 -
      (powers[(freeCpu * TABLE_SIZE + 0.5) | 0] as number) -
      (powers[(freeMemory * TABLE_SIZE + 0.5) | 0] as number);
    if (score <= bestScore) continue;
    best = node;
    bestScore = score;
  }
  return best;
}
