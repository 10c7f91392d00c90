import { readFileSync } from "node:fs";
import { join } from "node:path";
import { failureOf, type Logger, ok, type Result } from "#core/base";
import { ClientHttp, TASKS_CALLER } from "#client/http";
import { RpcLink } from "#client/link";
import { answeringFor, type ClientNode } from "#client/node";
import { findServersInCloud } from "./auto-join.ts";
import { leaveOptions, openClient } from "./client-part.ts";
import type { DataDirectory } from "./data-directory.ts";
import { openDns } from "./dns-part.ts";
import { type AgentOptions, withRpcPort } from "./options.ts";
import { loadFrom, RemoteServices } from "./remote-services.ts";
import type { Agent } from "./running-agent.ts";
import { SelfReport } from "./self.ts";
import { apiReader, connectInProcess } from "./server-api.ts";
import type { Machine } from "./server-part.ts";
import { discoverServers } from "./consul-discovery.ts";
import { startConsul } from "./consul-part.ts";
import { uiPorts } from "./ui-files.ts";

/** Starts an agent without a server. Its node joins the servers that the configuration names. */
export async function startClientAgent(
  options: AgentOptions,
  directory: DataDirectory,
  machine: Machine,
): Promise<Result<Agent>> {
  const parts: { client?: ClientNode } = {};
  const { clock, timers, random, logger } = machine;
  const link = new RpcLink({
    tls: machine.rpcTls,
    servers: options.serverAddresses,
    region: options.region,
    introductionToken: () => ok(options.introductionToken || storedIntroduction(directory, logger)),
    ...answeringFor(() => parts.client, logger.child("client")),
    timers,
    random,
    logger: logger.child("link"),
  });
  const self = new SelfReport(options, { client: () => parts.client, link });
  const http = new ClientHttp({
    self: () => self.self(),
    diagnose: machine.diagnose,
    region: options.region,
    metrics: machine.readMetrics,
    health: () => ({ ok: link.trouble === undefined, message: link.trouble ?? "ok" }),
    nodeId: () => parts.client?.node.id,
    servers: () => link.servers,
    setServers: (addresses) => link.setServers(addresses.map(withRpcPort)),
    ...uiPorts(options),
    toServer: (share) => link.http(share),
    ...httpSettings(options),
  });
  const readApi = apiReader(() => link.http("node"));
  const services = new RemoteServices(loadFrom(readApi, random), clock);
  const dns = await openDns(options, machine, (namespace, service) => services.instances(namespace, service));
  if (!dns.ok) return dns;
  const close = async (): Promise<void> => {
    await dns.value.close();
    link.close();
    await http.close();
  };
  const bound = await http.listen(options.httpAddress, options.ports.http, machine.httpTls);
  if (!bound.ok) {
    await close();
    return bound;
  }
  const client = await openClient(
    options,
    directory,
    link,
    { readApi, ownApi: () => connectInProcess(http, TASKS_CALLER) },
    machine,
  );
  if (!client.ok) {
    await close();
    return client;
  }
  parts.client = client.value;
  client.value.start();
  startConsul(options, machine, bound.value);
  const search = findServers(options, machine, link);
  const leave = async (hurry: AbortSignal): Promise<Result<void>> => {
    search.abort();
    const left = await client.value.leave(leaveOptions(options, hurry));
    await close();
    return left;
  };
  return ok({ httpPort: bound.value, directory, leave });
}

/** Looks for servers in Consul and at cloud providers. The returned controller aborts the cloud search. */
function findServers(options: AgentOptions, machine: Machine, link: RpcLink): AbortController {
  const search = new AbortController();
  const node = {
    isCutOff: () => link.trouble !== undefined || link.servers.length === 0,
    found: (addresses: readonly string[]) => link.learn(addresses.map(withRpcPort)),
  };
  void discoverServers(options, machine, { role: "client", ...node });
  void findServersInCloud(options.serverSearches, node, machine, search.signal);
  return search;
}

/**
 * Reads the introduction token from its file. This happens for every registration, so a refused node can be given a
 * token without a restart.
 */
function storedIntroduction({ clientState }: DataDirectory, logger: Logger): string {
  try {
    return readFileSync(join(clientState, "intro_token.jwt"), "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT")
      logger.log("warn", `cannot read the introduction token: ${failureOf(error).message}`);
    return "";
  }
}

function httpSettings({ settings, hostNames, connectionsPerAddress }: AgentOptions) {
  const responseHeaders = settings.http_api_response_headers ?? {};
  return { aclEnabled: settings.acl?.enabled ?? false, hostNames, connectionsPerAddress, responseHeaders };
}
