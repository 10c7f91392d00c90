import { ALL_REGIONS, ApiClient } from "#core/api";
import { failure, failureOf, product } from "#core/base";
import { allRegionsFlag, wantsAllRegions } from "./all-regions.ts";
import { type Command, flagsOf, helpText } from "./command.ts";
import { type Context, fail, type Io } from "./context.ts";
import { Flags, parseFlags } from "./flags.ts";
import { HttpTransport } from "./http-transport.ts";

const DEFAULT_HOST = "127.0.0.1:4646";
const EXIT_USAGE = 1;
const ONE_REGION_ONLY = failure("invalid", "This command works in one region at a time", {
  hint: "name a region with -region; `job status`, `job logs` and `node status` can show all regions at once",
});

/** The parts of the process that a command may use. */
export interface Shell {
  readonly program: string;
  readonly io: Io;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}

/** Runs a command with its arguments and returns the exit code. */
export async function runCommand(command: Command, argv: readonly string[], shell: Shell): Promise<number> {
  const parsed = parseFlags(argv, flagsOf(command), command.takesLateOptions);
  const own = command.passesArgumentsOn && parsed.ok ? argv.slice(0, argv.length - parsed.value.args.length) : argv;
  if (own.some((word) => word === "-h" || word === "-help" || word === "--help")) {
    shell.io.out(helpText(command, shell.program));
    return 0;
  }
  if (!parsed.ok) {
    const { message, hint } = parsed.failure;
    const isHinted = hint !== undefined && shell.program !== product.compatibleName;
    shell.io.err(`${message}\n${isHinted ? `hint: ${hint}\n` : ""}`);
    shell.io.out(helpText(command, shell.program));
    return EXIT_USAGE;
  }
  const flags = new Flags(parsed.value.flags);
  const transport = new HttpTransport({
    address: addressOf(flags, shell),
    token: flags.text("token") ?? setting(shell, "TOKEN") ?? "",
    interrupt: command.writesAfterInterrupt ? undefined : shell.signal,
    tls: {
      ca: flags.text("ca-cert") ?? setting(shell, "CACERT"),
      cert: flags.text("client-cert") ?? setting(shell, "CLIENT_CERT"),
      key: flags.text("client-key") ?? setting(shell, "CLIENT_KEY"),
      serverName: flags.text("tls-server-name") ?? setting(shell, "TLS_SERVER_NAME"),
    },
  });
  try {
    const context = contextOf(command, flags, parsed.value.args, transport, shell);
    if (wantsAllRegions(context) && !acceptsAllRegions(command)) return fail(context, "", ONE_REGION_ONLY);
    return await command.run(context);
  } catch (error) {
    shell.io.err(
      `${product.name} has a bug: ${failureOf(error).message}\n${error instanceof Error ? (error.stack ?? "") : ""}\n`,
    );
    return EXIT_USAGE;
  } finally {
    transport.close();
  }
}

function acceptsAllRegions({ usesApi, passesRegionOn, flags }: Command): boolean {
  return !usesApi || passesRegionOn === true || flags.some(({ name }) => name === allRegionsFlag.name);
}

/** Looks a setting up in the environment. Names that begin with DROVER_ come first. */
function setting({ env }: Shell, name: string): string | undefined {
  for (const prefix of product.environmentPrefixes) {
    const value = env[prefix + name];
    if (value !== undefined && value !== "") return value;
  }
  return undefined;
}

function addressOf(flags: Flags, shell: Shell): string {
  const usesTls = flags.has("ca-cert") || setting(shell, "CACERT") !== undefined;
  return flags.text("address") ?? setting(shell, "ADDR") ?? `${usesTls ? "https" : "http"}://${DEFAULT_HOST}`;
}

function contextOf(
  command: Command,
  flags: Flags,
  args: readonly string[],
  transport: HttpTransport,
  shell: Shell,
): Context {
  const namespace = flags.text("namespace") ?? setting(shell, "NAMESPACE") ?? "";
  const region = flags.bool(allRegionsFlag.name)
    ? ALL_REGIONS
    : (flags.text("region") ?? setting(shell, "REGION") ?? "");
  return {
    program: shell.program,
    command: command.path.join(" "),
    args,
    flags,
    io: shell.io,
    api: new ApiClient(transport, { region, namespace }),
    stream: (path, signal, onChunk) => transport.stream(path, signal, onChunk),
    openSocket: (path) => transport.openSocket(path),
    send: (method, path, body, extras) => transport.send({ method, path, body, ...extras }),
    address: addressOf(flags, shell).replace(/\/$/, ""),
    namespace,
    env: shell.env,
    nowMs: () => Date.now(),
    sleep: (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs)),
    signal: shell.signal,
  };
}
