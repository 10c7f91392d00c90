import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { AgentProcess, component, ConsulProcess, killStrays, scriptJob, until } from "#test/support";
import { idleScript, instances, passing } from "./jobs.ts";

const SERVER = 'server {\nenabled = true\nbootstrap_expect = 2\nmin_heartbeat_ttl = "1s"\nheartbeat_grace = "2s"\n}';
const CLIENT = 'client {\nenabled = true\nnetwork_interface = "lo"\n}\nplugin "raw_exec" { config { enabled = true } }';

describe.skipIf(!component("consul"))("a region whose agents are configured only with the address of Consul", () => {
  let folder: string;
  let consul: ConsulProcess;
  let ofNode: ConsulProcess;
  let agents: [server: AgentProcess, client: AgentProcess, second: AgentProcess];

  function start(name: string, config: string): Promise<AgentProcess> {
    writeFileSync(join(folder, `${name}.hcl`), `name = "${name}"\ndata_dir = "${join(folder, name)}"\n${config}`);
    return AgentProcess.start(["-config", join(folder, `${name}.hcl`)], folder, undefined, "started");
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-consul-region-"));
    consul = await ConsulProcess.start({ acl: true, tls: true });
    ofNode = await ConsulProcess.start({ acl: true, tls: true, clientOf: consul });
    const server = consul.agentBlock() + SERVER;
    agents = await Promise.all([
      start("one", server),
      start("node", ofNode.agentBlock() + CLIENT),
      start("two", server),
    ]);
  });

  afterAll(async () => {
    killStrays(folder);
    await Promise.all([consul.stop(), ofNode.stop()]);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });

  test("the servers and the client find each other", async () => {
    const nodes = () => agents[0].call<{ Status: string }[]>("/v1/nodes").catch(() => []);
    await until("the node is ready", async () => (await nodes())[0]?.Status === "ready");
    expect(await agents[0].call("/v1/status/peers")).toHaveLength(2);
    expect(await instances(consul, "nomad")).toHaveLength(6);
  });

  test("the leader removes the services of a lost node, even if its Consul agent registers them again", async () => {
    const [server, client] = agents;
    await consul.trust(server.address);
    const run = (Name: string, group: object) =>
      server.call("/v1/jobs", scriptJob(Name, idleScript(folder), { group: { Services: [{ Name }], ...group } }));
    await Promise.all([run("web", {}), run("edge", { Disconnect: { LostAfter: 3600e9 } })]);
    const [[web]] = await Promise.all([passing(consul, "web", 1), passing(consul, "edge", 1)]);
    await client.kill();
    await passing(consul, "web", 0);
    await passing(consul, "nomad-client", 0);
    // The Consul agent sends the same request when it compares its services with the catalogue.
    await consul.call("/catalog/register", { Node: ofNode.nodeName, SkipNodeUpdate: true, Service: web?.Service });
    await passing(consul, "web", 0);
    expect(await instances(consul, "edge")).toHaveLength(1);
    await passing(consul, "nomad", 6);
  });
});
