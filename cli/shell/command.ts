import type { Flag } from "./flags.ts";
import type { Context } from "./context.ts";

/** A command. Its help, its completion and its entry in the list of commands are derived from this. */
export interface Command {
  /** Holds the words that call the command, such as `["job", "run"]`. */
  readonly path: readonly string[];
  /** Lists other names of the command. Each is a path too. */
  readonly aliases?: readonly (readonly string[])[];
  readonly summary: string;
  /** Shows what follows the name, such as `[options] <path>`. */
  readonly usage: string;
  readonly help: string;
  readonly flags: readonly Flag[];
  /** Says whether the command talks to an agent. If so, it has the options that choose the agent. */
  readonly usesApi: boolean;
  /** Says that the command accepts `-region '*'` although it lacks the option `-all-regions`. */
  readonly passesRegionOn?: boolean;
  /** Allows options after the arguments. */
  readonly takesLateOptions?: boolean;
  /** Says that the arguments belong to another program, so that `-h` among them does not ask for this help. */
  readonly passesArgumentsOn?: boolean;
  /**
   * Says whether the command handles signals itself. If not, the first Ctrl-C aborts `Context.signal`, and the second
   * exits the process.
   */
  readonly handlesSignals?: boolean;
  /** Lets requests through after Ctrl-C, so that the command can clean up. It must then check `Context.signal` itself. */
  readonly writesAfterInterrupt?: boolean;
  /** Runs the command and returns the exit code. */
  readonly run: (context: Context) => Promise<number>;
}

/** Every command that talks to an agent has these options. */
export const apiFlags: readonly Flag[] = [
  {
    name: "address",
    type: "text",
    value: "addr",
    help: "The address of the agent. Also DROVER_ADDR or NOMAD_ADDR. Default http://127.0.0.1:4646.",
  },
  { name: "region", type: "text", value: "region", help: "The region that answers the request." },
  { name: "namespace", type: "text", value: "namespace", help: "The namespace. Lists accept * for all namespaces." },
  { name: "token", type: "text", value: "token", help: "The token that authorises the request." },
  {
    name: "ca-cert",
    type: "text",
    value: "path",
    help: "The authority that signed the agent's certificate. Also DROVER_CACERT or NOMAD_CACERT.",
  },
  {
    name: "client-cert",
    type: "text",
    value: "path",
    help: "The certificate to present to the agent. Also DROVER_CLIENT_CERT or NOMAD_CLIENT_CERT.",
  },
  {
    name: "client-key",
    type: "text",
    value: "path",
    help: "The key of that certificate. Also DROVER_CLIENT_KEY or NOMAD_CLIENT_KEY.",
  },
  {
    name: "tls-server-name",
    type: "text",
    value: "name",
    help: "The name in the agent's certificate. Also DROVER_TLS_SERVER_NAME or NOMAD_TLS_SERVER_NAME.",
  },
  { name: "no-color", type: "bool", help: "Prints without colours." },
  { name: "force-color", type: "bool", help: "Prints with colours even if the output is not a terminal." },
];

export function flagsOf(command: Command): readonly Flag[] {
  return command.usesApi ? [...apiFlags, ...command.flags] : command.flags;
}

/** Returns the complete help of a command. */
export function helpText(command: Command, program: string): string {
  const lines = [`Usage: ${program} ${command.path.join(" ")} ${command.usage}`.trimEnd(), "", indent(command.help, 2)];
  if (command.usesApi) lines.push("", "General Options:", "", ...apiFlags.map(flagHelp));
  if (command.flags.length > 0) lines.push("", "Options:", "", ...command.flags.map(flagHelp));
  return `${lines.join("\n").trimEnd()}\n`;
}

function flagHelp(flag: Flag): string {
  const value = flag.value === undefined ? "" : `=<${flag.value}>`;
  return `  -${flag.name}${value}\n${indent(flag.help, 4)}\n`;
}

function indent(text: string, width: number): string {
  return text
    .split("\n")
    .map((line) => (line === "" ? "" : " ".repeat(width) + line))
    .join("\n");
}
