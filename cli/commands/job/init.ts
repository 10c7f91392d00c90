import { existsSync, writeFileSync } from "node:fs";
import { err, failureOf, ok } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { listTemplates, readTemplate } from "./stored-templates.ts";

const DEFAULT_NAME = "example.nomad.hcl";

export const command: Command = {
  path: ["job", "init"],
  aliases: [["init"]],
  summary: "Create an example job file",
  usage: "[options] <filename>",
  help: `Writes an example job file that works on this machine. The default name is ${DEFAULT_NAME}.`,
  usesApi: true,
  flags: [
    { name: "list-templates", type: "bool", help: "Lists the job templates that are stored in variables." },
    { name: "short", type: "bool", help: "Leaves out the comments." },
    { name: "template", type: "text", value: "name", help: "Writes a job template that is stored in variables." },
  ],
  run,
};

const example = `# A job is what the region keeps running. This one serves a page over HTTP and needs nothing but Node.
job "example" {
  # "service" runs until it is stopped, "batch" until it is done.
  type = "service"

  # Tasks of a group run together on one node.
  group "web" {
    count = 1

    network {
      # A port of its own on the node, given to the task as NOMAD_PORT_http.
      port "http" {}
    }

    # Other programs find the instances of a service with DNS or the HTTP API.
    service {
      name     = "example"
      port     = "http"
      provider = "nomad"

      # A new version is rolled out only as long as its instances pass this check.
      check {
        type     = "http"
        path     = "/"
        interval = "10s"
        timeout  = "2s"
      }
    }

    # An instance that is to be stopped still answers for this time, but is no longer listed.
    shutdown_delay = "2s"

    restart {
      attempts = 2
      interval = "30m"
      delay    = "15s"
      mode     = "fail"
    }

    task "server" {
      # raw_exec runs a command of the node without isolation.
      driver = "raw_exec"

      config {
        command = "NODE"
        args = [
          "-e",
          "require('http').createServer((_, answer) => answer.end('hello from ' + process.env.NOMAD_ALLOC_NAME + '\\\\n')).listen(process.env.NOMAD_PORT_http, () => console.log('listening on', process.env.NOMAD_PORT_http))",
        ]
      }

      resources {
        cpu    = 100 # MHz
        memory = 64  # MiB
      }
    }
  }
}
`;

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes no arguments or one: <filename>");
  if (flags.bool("list-templates")) return listTemplates(context);
  const name = args[0] ?? DEFAULT_NAME;
  if (existsSync(name)) {
    io.err(`Job '${name}' already exists\n`);
    return 1;
  }
  const template = flags.text("template");
  const text = template === undefined ? ok(exampleText(flags.bool("short"))) : await readTemplate(context, template);
  if (!text.ok) return fail(context, "", text.failure);
  try {
    writeFileSync(name, text.value);
  } catch (error) {
    return fail(context, "", err("io", `Failed to write '${name}': ${failureOf(error).message}`).failure);
  }
  io.out(`Example job file written to ${name}\n`);
  return 0;
}

function exampleText(isShort: boolean): string {
  // An upgrade of the Debian package removes the folder of this build, and other machines may have another build.
  const node = process.execPath.replace(/^\/usr\/lib\/drover\/builds\/[^/]+/, "/usr/lib/drover/current");
  const text = example.replace("NODE", () => node.replaceAll("\\", "\\\\"));
  return isShort ? withoutComments(text) : text;
}

function withoutComments(text: string): string {
  return text
    .split("\n")
    .filter((line) => !line.trim().startsWith("#"))
    .map((line) => line.replace(/ # .*$/, ""))
    .join("\n");
}
