import { isIPv6 } from "node:net";
import { hostname } from "node:os";
import { type Failure, product, type Result } from "#core/base";
import { type AgentFlags, type AgentOptions, loadConfig, openProcess, resolveOptions, startAgent } from "#cli/agent";
import { printerAfterLogs } from "#cli/platform";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

const EXIT_STOPPED = 3;
const EXIT_FORCED = 130;

export const command: Command = {
  path: ["agent"],
  summary: "Runs an agent",
  usage: "[options]",
  help: "Runs a server, a client, or both, until the agent gets a signal. With -dev, the state is in a temporary folder.\nIf -dev is given a data directory, the state of the server stays there, and the files of the tasks do not.\nWithout -dev, the tasks keep running when the agent exits. `agent stop-tasks` stops them.",
  usesApi: false,
  handlesSignals: true,
  flags: [
    { name: "acl-enabled", type: "bool", help: "Turns access control on." },
    { name: "bind", type: "text", value: "address", help: "The address to listen on." },
    { name: "bootstrap-expect", type: "int", value: "count", help: "The number of servers that form the region." },
    { name: "client", type: "bool", help: "Runs a client." },
    {
      name: "client-intro-token",
      type: "text",
      value: "token",
      help: "The token from `node intro create` with which a new node registers.",
    },
    {
      name: "config",
      type: "list",
      value: "path",
      help: "A configuration file, or a folder with such files. May be given several times.",
    },
    { name: "data-dir", type: "text", value: "path", help: "The folder for the agent's state." },
    { name: "dc", type: "text", value: "datacenter", help: "The datacenter of this agent." },
    {
      name: "dev",
      type: "bool",
      help: "Runs a server and a client on the loopback address. Tasks and their files are removed at the end.",
    },
    { name: "encrypt", type: "text", value: "key", help: "The gossip key that the servers of the region share." },
    { name: "http-port", type: "int", value: "port", help: "The port of the HTTP API. Default 4646." },
    {
      name: "join",
      type: "list",
      value: "address",
      help: "The gossip address of a server to join at the start. May be given several times.",
    },
    { name: "log-json", type: "bool", help: "Writes logs as JSON." },
    {
      name: "log-level",
      type: "text",
      value: "level",
      help: "The lowest level to log: trace, debug, info, warn or error.",
    },
    { name: "meta", type: "list", value: "name=value", help: "Adds a value to the metadata of the node." },
    { name: "node", type: "text", value: "name", help: "The name of this agent." },
    { name: "node-class", type: "text", value: "class", help: "The class of the node." },
    { name: "node-pool", type: "text", value: "pool", help: "The pool of the node." },
    { name: "plugin-dir", type: "text", value: "path", help: "The folder with driver and device plugins." },
    { name: "region", type: "text", value: "region", help: "The region of this agent." },
    { name: "retry-join", type: "list", value: "address", help: "Like -join, but keeps trying until it succeeds." },
    { name: "retry-max", type: "int", value: "count", help: "Exits after this many retries of -retry-join." },
    { name: "rpc-port", type: "int", value: "port", help: "The port for connections between agents. Default 4647." },
    { name: "serf-port", type: "int", value: "port", help: "The port of the gossip protocol. Default 4648." },
    { name: "server", type: "bool", help: "Runs a server." },
    {
      name: "servers",
      type: "list",
      value: "address",
      help: "The address of a server, if this agent runs only a client. May be given several times.",
    },
  ],
  run: (context) => run({ ...context, io: { ...context.io, err: printerAfterLogs(2) } }),
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length > 0 && context.program !== product.compatibleName)
    return failUsage(
      context,
      `This command takes no arguments: ${args.join(" ")}\nName configuration files and folders with -config.`,
    );
  const wrongMeta = flags.list("meta").find((pair) => pair.indexOf("=") < 1);
  if (wrongMeta !== undefined)
    return failUsage(context, `-meta ${JSON.stringify(wrongMeta)} must have the form name=value`);
  const paths = flags.list("config");
  if (!flags.bool("dev") && paths.length === 0 && !flags.has("data-dir")) {
    io.err(
      "An agent needs -dev, or a configuration: -config FILE|DIR\nhint: `drover agent -dev` starts a region on this machine and leaves nothing behind\n",
    );
    return 1;
  }
  const options = readOptions(context, (warning) => io.err(`Warning: ${warning}\n`));
  return options.ok ? runUntilSignal(context, options.value) : fail(context, "", options.failure);
}

function readOptions(context: Context, warn?: (warning: string) => void): Result<AgentOptions> {
  const paths = context.flags.list("config");
  const loaded = loadConfig(paths);
  if (!loaded.ok) return loaded;
  for (const warning of loaded.value.warnings) warn?.(warning);
  const { settings, files } = loaded.value;
  return resolveOptions(settings, { ...flagsOf(context), config: { paths, files } }, hostname());
}

function flagsOf({ flags, env }: Context): AgentFlags {
  const meta = Object.fromEntries(
    flags.list("meta").map((pair) => [pair.split("=", 1)[0] as string, pair.slice(pair.indexOf("=") + 1)]),
  );
  return {
    dev: flags.bool("dev"),
    bind: flags.text("bind"),
    region: flags.text("region"),
    datacenter: flags.text("dc"),
    nodeName: flags.text("node"),
    dataDir: flags.text("data-dir"),
    pluginDir: flags.text("plugin-dir"),
    logLevel: flags.text("log-level"),
    logJson: flags.has("log-json") ? flags.bool("log-json") : undefined,
    httpPort: flags.int("http-port"),
    rpcPort: flags.int("rpc-port"),
    serfPort: flags.int("serf-port"),
    server: flags.has("server") ? flags.bool("server") : undefined,
    client: flags.has("client") ? flags.bool("client") : undefined,
    servers: flags.has("servers") ? flags.list("servers").flatMap((value) => value.split(",")) : undefined,
    introductionToken:
      flags.text("client-intro-token") ?? env["DROVER_CLIENT_INTRO_TOKEN"] ?? env["NOMAD_CLIENT_INTRO_TOKEN"],
    nodeClass: flags.text("node-class"),
    nodePool: flags.text("node-pool"),
    meta: flags.has("meta") ? meta : undefined,
    aclEnabled: flags.has("acl-enabled") ? flags.bool("acl-enabled") : undefined,
    joining: {
      ...(flags.has("encrypt") && { encrypt: flags.text("encrypt") ?? "" }),
      ...(flags.has("join") && { start_join: flags.list("join") }),
      ...(flags.has("retry-join") && { retry_join: flags.list("retry-join") }),
      ...(flags.has("retry-max") && { retry_max: flags.int("retry-max") ?? 0 }),
    },
    bootstrapExpect: flags.int("bootstrap-expect"),
  };
}

async function runUntilSignal(context: Context, options: AgentOptions): Promise<number> {
  warnIfExposed(context, options);
  const opened = openProcess(options, () => readOptions(context));
  if (!opened.ok) return fail(context, "", opened.failure);
  const { logger } = opened.value.log;
  // Service managers send SIGHUP to request a reload, but a terminal also sends it when it closes. A -dev agent
  // therefore exits on SIGHUP, unless it has certificates to reload.
  const reloads = !options.isDev || opened.value.tls !== undefined;
  if (reloads) process.on("SIGHUP", () => void opened.value.reload());
  // Nomad's agent prints its metrics on SIGUSR1.
  for (const signal of ["SIGUSR1", "SIGUSR2"])
    process.on(signal, () =>
      logger.log("info", `${signal} is ignored`, { hint: "`drover operator metrics` prints the metrics" }),
    );
  const ended = signals(reloads ? ["SIGINT", "SIGTERM"] : ["SIGINT", "SIGTERM", "SIGHUP"]);
  const stop = (reason: Failure): void => {
    context.io.err(`The agent stops: ${reason.message}\n${reason.hint === undefined ? "" : `hint: ${reason.hint}\n`}`);
    process.exit(EXIT_STOPPED);
  };
  const agent = await startAgent(options, opened.value, stop);
  if (!agent.ok) return fail(context, "", agent.failure);
  const mode = options.isDev ? " (dev)" : "";
  logger.log("info", `agent started${mode}`, {
    http: `${options.settings.tls?.http ? "https" : "http"}://${isIPv6(options.httpAddress) ? `[${options.httpAddress}]` : options.httpAddress}:${agent.value.httpPort}`,
    region: options.region,
    data: agent.value.directory.root,
  });
  const signal = await ended.first;
  logger.log("info", "leaving", { signal });
  const isForGood = signal === "SIGINT" ? options.leaveOnInterrupt : options.leaveOnTerminate;
  const left = await agent.value.leave(ended.second, isForGood);
  return left.ok ? 0 : fail(context, "", left.failure);
}

function warnIfExposed(context: Context, { httpAddress, rpcAddress, serverEnabled, settings }: AgentOptions): void {
  const isEnforced = settings.acl?.enabled === true;
  if (isEnforced && serverEnabled && (settings.server?.client_introduction?.enforcement ?? "strict") !== "strict")
    context.io.err(
      'Warning: client_introduction.enforcement is not "strict": whoever reaches the RPC port can register a node and receive the jobs and secrets of every namespace\n',
    );
  const isApiProtected = isEnforced ? settings.tls?.http : settings.tls?.verify_https_client;
  const open = [
    ...(isApiProtected || isLoopback(httpAddress) ? [] : [`API listens on ${httpAddress}`]),
    ...(!serverEnabled || settings.tls?.rpc || isLoopback(rpcAddress) ? [] : [`RPC listens on ${rpcAddress}`]),
  ];
  if (open.length === 0) return;
  const danger = isEnforced
    ? "without TLS: whoever can read the traffic can steal tokens"
    : "without access control: whoever reaches it can run commands on this machine (raw_exec means remote code execution)";
  context.io.err(`Warning: the ${open.join(" and the ")} ${danger}\n`);
}

function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1" || address === "localhost";
}

interface Signals {
  readonly first: Promise<string>;
  /** Aborts at the second signal. The third signal ends the process at once. */
  readonly second: AbortSignal;
}

function signals(names: readonly NodeJS.Signals[]): Signals {
  const hurry = new AbortController();
  const first = new Promise<string>((resolve) => {
    let count = 0;
    for (const name of names) {
      process.on(name, () => {
        count++;
        if (count === 1) resolve(name);
        else if (count === 2) hurry.abort();
        else process.exit(EXIT_FORCED);
      });
    }
  });
  return { first, second: hurry.signal };
}
