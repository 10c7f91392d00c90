import { afterAll, beforeAll } from "vitest";
import { component, TemplateRegion, VaultProcess } from "#test/support";

export const hasServers = component("consul") !== undefined && component("bao") !== undefined;
export const OUT = "main/local/out";

export interface Servers {
  region: TemplateRegion;
  vault: VaultProcess;
}

/** Starts the servers for the tests of a file. */
export function useServers(): Servers {
  const servers = {} as Servers;
  beforeAll(async () => {
    servers.vault = await VaultProcess.start();
    servers.region = await TemplateRegion.start(servers.vault, `log_level = "trace"\n${servers.vault.agentBlock()}`);
  });
  afterAll(async () => {
    try {
      await servers.region?.stop();
    } finally {
      await servers.vault.stop();
    }
  });
  return servers;
}
