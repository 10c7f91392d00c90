import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { resolveOptions, startAgent } from "#cli/agent";
import { AgentLog } from "#cli/diagnosis";
import { lineWriter } from "#cli/platform";
import { ok, orThrow } from "#core/base";
import type { AgentSettings } from "#core/config";
import { type AgentPorts, freePorts } from "#test/support";

/** A real agent with a server, in this process. */
export class LocalAgent {
  /** The errors in the agent's log. */
  readonly errors: readonly string[];
  readonly ports: AgentPorts;
  readonly stop: () => Promise<void>;

  private constructor(errors: readonly string[], ports: AgentPorts, stop: () => Promise<void>) {
    this.errors = errors;
    this.ports = ports;
    this.stop = stop;
  }

  static async start(settings: AgentSettings = {}, parentFolder = tmpdir()): Promise<LocalAgent> {
    const [dataDir, ports] = [mkdtempSync(join(parentFolder, "drover-local-")), await freePorts()];
    const flags = { dev: false, dataDir, server: true, client: false, servers: undefined, bind: "127.0.0.1" };
    const options = orThrow(resolveOptions({ ...settings, ports }, flags, "local"));
    const errors: string[] = [];
    const log = new AgentLog("error", [lineWriter(true, (line) => errors.push(line))], Date.now);
    const own = { log, logFile: undefined, tls: undefined, reload: () => ok(undefined) };
    const agent = orThrow(await startAgent(options, own, ({ message }) => errors.push(message)));
    return new LocalAgent(errors, ports, async () => {
      await agent.leave(AbortSignal.abort());
      rmSync(dataDir, { recursive: true, force: true });
    });
  }

  get address(): string {
    return `http://127.0.0.1:${this.ports.http}`;
  }
}
