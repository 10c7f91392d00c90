/** The process of a `MeasuredServer`. It runs an agent, or with the argument `bare` a server that never answers. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { LocalAgent } from "#test/requests";
import { LoopTurns } from "../c2m/loop-turns.ts";
import { threadMs } from "../scheduler/thread-time.ts";
import { settledBytes } from "./memory.ts";

const [kind, folder] = process.argv.slice(2);
const measured: { turns?: LoopTurns } = {};

export const questions = {
  async start(): Promise<{ readonly http: number; readonly rpc: number }> {
    if (kind !== "bare")
      return (
        await LocalAgent.start({ server: { min_heartbeat_ttl: 600_000, failover_heartbeat_ttl: 600_000 } }, folder)
      ).ports;
    const parked: unknown[] = [];
    const server = createServer((request, response) =>
      request.url?.includes("index=") ? parked.push(response) : response.end("{}"),
    );
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return { http: (server.address() as AddressInfo).port, rpc: 0 };
  },
  residentBytes: settledBytes,
  cpuMs: async () => threadMs(),
  beginTurns: async () => void (measured.turns = new LoopTurns()),
  endTurns: () => (measured.turns as LoopTurns).stop(),
};

process.on(
  "message",
  (name: keyof typeof questions) => void questions[name]().then((answer) => process.send?.({ answer })),
);
process.on("disconnect", () => process.exit());
