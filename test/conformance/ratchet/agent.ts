import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AgentProcess, conformanceFolder } from "#test/support";

/** An agent that was started for one recorded case. */
export interface TestAgent {
  readonly address: string;
  stop(): Promise<void>;
}

/** Starts an agent on free ports and in an empty folder, with the given configuration files of the recorded cases. */
export async function startTestAgent(configs: readonly string[]): Promise<TestAgent> {
  const folder = mkdtempSync(join(tmpdir(), "drover-ratchet-"));
  const where = configs.includes("persistent") ? ["-data-dir", join(folder, "data")] : ["-dev"];
  const files = configs.flatMap((name) => ["-config", join(conformanceFolder("agents"), `${name}.hcl`)]);
  // With ACLs, the test cannot wait for the node: listing nodes needs a token, and the case itself bootstraps ACLs.
  const readiness = configs.includes("acl") ? "health" : "node";
  try {
    const agent = await AgentProcess.start([...where, ...files], folder, undefined, readiness);
    const stop = async (): Promise<void> => {
      await agent.stop();
      rmSync(folder, { recursive: true, force: true });
    };
    return { address: agent.address, stop };
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
}
