import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts } from "./agent-process.ts";
import type { ServerRegion } from "./server-region.ts";

/** A client of a `ServerRegion` with the driver `raw_exec`. It keeps its ports and its data when it restarts. */
export class RegionClient {
  readonly name: string;
  /** The program for the next start, if it is not the one of this checkout. */
  program: string | undefined;
  readonly #region: ServerRegion;
  #ports: AgentPorts | undefined;
  #agent: AgentProcess | undefined;

  constructor(name: string, region: ServerRegion) {
    this.name = name;
    this.#region = region;
  }

  async start(): Promise<void> {
    const { folder, servers } = this.#region;
    const [dataDir, addresses] = [join(folder, this.name), servers.map(({ rpcAddress }) => rpcAddress)];
    writeFileSync(`${dataDir}.hcl`, 'plugin "raw_exec" {\n  config { enabled = true }\n}\n');
    const args = ["-config", `${dataDir}.hcl`, "-client", "-node", this.name, "-data-dir", dataDir];
    this.#ports ??= await freePorts();
    this.#agent = await AgentProcess.start(
      [...args, "-servers", addresses.join()],
      folder,
      this.#ports,
      "started",
      [],
      this.program,
    );
  }

  /** Stops the agent. Its tasks keep running. */
  async stop(): Promise<void> {
    await this.#agent?.stop();
  }
}
