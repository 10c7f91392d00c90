import { product } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "api"],
  summary: "Query the agent's HTTP API",
  usage: "[options] <path>",
  help: "Sends a request to the API and prints the body of the response. With -X PUT, POST or DELETE, standard input\nis the body of the request.",
  usesApi: true,
  passesRegionOn: true,
  flags: [
    { name: "X", type: "text", value: "method", help: "The HTTP method." },
    { name: "H", type: "list", value: "header", help: "Adds a header, written as name: value." },
    { name: "dryrun", type: "bool", help: "Prints the request as a curl command and does not send it." },
    { name: "filter", type: "text", value: "expression", help: "Adds a filter to the query." },
    { name: "verbose", type: "bool", help: "Prints the status of the response to the error output." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) return failUsage(context, "A path or URL is required");
  const method = (flags.text("X") ?? "GET").toUpperCase();
  const target = inRegion(targetOf(path, flags.text("filter")), context.api.region);
  const headers: Record<string, string> = {};
  for (const header of flags.list("H")) {
    const [, name, value = ""] = /^([\w-]+): *([ -~]*)$/.exec(header) ?? [];
    if (name === undefined) return failUsage(context, "A header must be written as name: value");
    headers[name] = value;
  }
  const body = ["PUT", "POST", "DELETE"].includes(method) ? (await io.readAll()) || undefined : undefined;
  if (flags.bool("dryrun")) {
    io.out(curlCommand(context, method, target, body !== undefined));
    return 0;
  }
  const answer = await context.send(method, target, body, { headers });
  if (!answer.ok) return fail(context, "Error performing request: ", answer.failure);
  if (flags.bool("verbose")) io.err(`< HTTP ${answer.value.status}\n`);
  io.out(answer.value.body);
  // Scripts written for Nomad expect exit code 0 even if the response has an error status.
  if (answer.value.status < 400 || context.program === product.compatibleName) return 0;
  const hint = answer.value.header("x-drover-hint");
  if (hint !== undefined) io.err(`hint: ${hint}\n`);
  return 1;
}

function targetOf(path: string, filter: string | undefined): string {
  const target = path.replace(/^(?:https?:\/\/[^/]*)?\/?/, "/");
  if (filter === undefined) return target;
  return `${target}${target.includes("?") ? "&" : "?"}filter=${encodeURIComponent(filter)}`;
}

const CERTIFICATE_OPTIONS = [
  ["--cacert", "ca-cert", "CACERT"],
  ["--cert", "client-cert", "CLIENT_CERT"],
  ["--key", "client-key", "CLIENT_KEY"],
] as const;

function curlCommand(context: Context, method: string, target: string, hasBody: boolean): string {
  const words = ["curl", ...(method === "GET" ? [] : [`-X ${quoted(method)}`])];
  for (const [option, flag, variable] of CERTIFICATE_OPTIONS) {
    const file = settingWord(context, flag, variable);
    if (file) words.push(`${option} ${file}`);
  }
  const token = settingWord(context, "token", "TOKEN");
  if (token) words.push(`-H 'X-Nomad-Token: '${token}`);
  words.push(...context.flags.list("H").map((header) => `-H ${quoted(header)}`));
  if (hasBody) words.push("--data-binary @-");
  return `${[...words, quoted(context.address + target)].join(" \\\n  ")}\n`;
}

/**
 * Returns a setting as a shell word. A setting that comes from an environment variable appears as `$NAME`, so that the
 * output does not reveal a token.
 */
function settingWord({ flags, env }: Context, flag: string, variable: string): string | undefined {
  const given = flags.text(flag);
  const name = product.environmentPrefixes.map((prefix) => prefix + variable).find((each) => env[each]);
  return given === undefined ? name && `"$${name}"` : quoted(given);
}

function quoted(word: string): string {
  return /^[\w:/.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Adds the region of `-region`, unless the path names one itself. */
function inRegion(target: string, region: string): string {
  if (region === "" || /[?&]region=/.test(target)) return target;
  return `${target}${target.includes("?") ? "&" : "?"}region=${encodeURIComponent(region)}`;
}
