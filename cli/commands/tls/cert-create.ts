import { type Failure, failure } from "#core/base";
import { type Command, type Context, fail, failUsage, readInput } from "#cli/shell";
import { createFiles } from "./files.ts";

export const command: Command = {
  path: ["tls", "cert", "create"],
  summary: "Create a certificate",
  usage: "[options]",
  help: "Writes a new certificate and its key to the current folder.",
  usesApi: false,
  flags: [
    { name: "additional-dnsname", type: "list", value: "name", help: "A name besides localhost." },
    { name: "additional-ipaddress", type: "list", value: "address", help: "An address besides 127.0.0.1." },
    { name: "ca", type: "text", value: "path", help: "The authority. Default drover-agent-ca.pem." },
    { name: "cli", type: "bool", help: "Creates a certificate for a user of the API." },
    { name: "client", type: "bool", help: "Creates a certificate for an agent without a server." },
    { name: "days", type: "int", value: "count", help: "The number of days for which it is valid. Default 365." },
    { name: "key", type: "text", value: "path", help: "The authority's key. Default drover-agent-ca-key.pem." },
    { name: "region", type: "text", value: "region", help: "The region. Default global." },
    { name: "server", type: "bool", help: "Creates a certificate for a server." },
  ],
  run,
};

const roles = [
  { flag: "server", title: "Server", keyTitle: "Server" },
  { flag: "client", title: "Client", keyTitle: "Client" },
  { flag: "cli", title: "Cli", keyTitle: "CLI" },
];
const SERVER_WARNING = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.
`;

async function run(context: Context): Promise<number> {
  const { args, flags, io, program } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const [role, second] = roles.filter(({ flag }) => flags.bool(flag));
  if (!role || second) return fail(context, "", failure("invalid", "Please provide either -server, -client, or -cli"));
  const caPath = flags.text("ca") ?? `${program}-agent-ca.pem`;
  const keyPath = flags.text("key") ?? `${program}-agent-ca-key.pem`;
  const [ca, key] = await Promise.all([readInput(context, caPath), readInput(context, keyPath)]);
  if (!ca.ok) return withoutAuthority(context, ca.failure);
  if (!key.ok) return withoutAuthority(context, key.failure);
  const region = flags.text("region") ?? "global";
  const [name, commonName] = [`${region}-${role.flag}-${program}`, `${role.flag}.${region}.${program}`];
  // A user's certificate must not be able to pose as the local agent.
  const isAgent = role.flag !== "cli";
  const created = createFiles(context, name, {
    commonName,
    dnsNames: [commonName, ...(isAgent ? ["localhost"] : []), ...flags.list("additional-dnsname")],
    addresses: [...(isAgent ? ["127.0.0.1"] : []), ...flags.list("additional-ipaddress")],
    days: flags.int("days") ?? 365,
    authority: { certPem: ca.value, keyPem: key.value },
  });
  if (!created.ok) return fail(context, "", created.failure);
  if (role.flag === "server") io.err(SERVER_WARNING);
  io.out(`==> Using CA file ${caPath} and CA key ${keyPath}\n==> ${role.title} Certificate saved to ${name}.pem\n`);
  io.out(`==> ${role.keyTitle} Certificate key saved to ${name}-key.pem\n`);
  return 0;
}

function withoutAuthority(context: Context, reason: Failure): number {
  return fail(context, "Error reading CA: ", { ...reason, hint: "run `drover tls ca create`, or set -ca and -key" });
}
