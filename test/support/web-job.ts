import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "./agent-process.ts";
import type { ThreeNodes } from "./three-nodes.ts";

/** A web server that answers with its release. Files in the folder of the region decide whether it works. */
const SERVER = `
const { appendFileSync, existsSync } = require("node:fs");
const [job, release, alloc] = process.argv.slice(2);
const has = (name) => existsSync(__dirname + "/" + name);
appendFileSync(__dirname + "/starts", alloc + "\\n");
require("node:http").createServer((request, response) => {
  if (has("crash-" + release)) process.exit(3);
  response.statusCode = has("hold-" + release) && !has("pass-" + alloc) ? 503 : 200;
  response.end(release);
}).listen(process.env.NOMAD_PORT_http, "127.0.0.1");
`;

interface Version {
  readonly release: string;
  readonly count?: number;
  readonly canary?: number;
  readonly shutdownDelay?: string;
}

/** A job of small web servers with a health check and `auto_revert`. */
export class WebJob {
  readonly id: string;
  readonly #region: ThreeNodes;
  readonly #type: "service" | "system";
  readonly #script: string;

  constructor(region: ThreeNodes, id: string, type: "service" | "system" = "service") {
    this.id = id;
    this.#region = region;
    this.#type = type;
    this.#script = join(region.folder, `${id}.cjs`);
    writeFileSync(this.#script, SERVER);
  }

  /** Writes the job file of a version and returns its path. */
  file(version: Version): string {
    const path = join(this.#region.folder, `${this.id}.job.hcl`);
    writeFileSync(path, this.#text(version));
    return path;
  }

  async register(version: Version): Promise<void> {
    const { server } = this.#region;
    await server.call("/v1/jobs", { Job: await server.call("/v1/jobs/parse", { JobHCL: this.#text(version) }) });
  }

  /** Returns the ports that the service catalogue lists for the job. */
  async ports(): Promise<number[]> {
    return (await this.#region.server.call<{ Port: number }[]>(`/v1/service/${this.id}`)).map(({ Port }) => Port);
  }

  /**
   * Waits until the instances of the job answer with exactly these releases, and the processes on the machine match the
   * allocations that the server lists.
   */
  async untilServing(...releases: string[]): Promise<void> {
    let seen = "";
    const isServing = async (): Promise<boolean> => {
      const wanted = (await this.#region.instances(this.id)).map(({ ID }) => ID).sort();
      const answers = (await Promise.all((await this.ports()).map(askWeb))).sort();
      // Listing all processes of the machine is expensive, so this is done only once the answers are right.
      const running = answers.join() === releases.join() ? this.#processes().sort() : undefined;
      seen = JSON.stringify({ wanted, running, answers });
      return running?.length === releases.length && running.join() === wanted.join();
    };
    await until(`${this.id} serves ${releases.join()}`, isServing).catch((cause: unknown) => {
      throw new Error(`${String(cause)}: ${seen}`, { cause });
    });
  }

  /** Returns the allocation id of each process of the job. */
  #processes(): string[] {
    const commands = readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .map(commandOf);
    return commands.filter((words) => words[1] === this.#script).map((words) => words[4] as string);
  }

  #text({ release, count = 3, canary = 0, shutdownDelay = "0s" }: Version): string {
    const ofService = `count = ${count}
      spread { attribute = "\${node.unique.name}" }
      migrate { min_healthy_time = "200ms" }
      reschedule {
        attempts  = 0
        unlimited = false
      }`;
    return `job "${this.id}" {
      type = "${this.#type}"
      group "front" {
        ${this.#type === "service" ? ofService : ""}
        shutdown_delay = "${shutdownDelay}"
        restart { attempts = 0 }
        update {
          canary           = ${canary}
          min_healthy_time = "200ms"
          stagger          = "500ms"
          auto_revert      = true
        }
        network {
          port "http" {}
        }
        service {
          name     = "${this.id}"
          provider = "nomad"
          port     = "http"
          check {
            type     = "http"
            path     = "/"
            interval = "1s"
            timeout  = "10s"
          }
        }
        task "serve" {
          driver = "raw_exec"
          config {
            command = "${process.execPath}"
            args    = ["${this.#script}", "${this.id}", "${release}", "\${NOMAD_ALLOC_ID}"]
          }
          resources { cpu = 20 }
        }
      }
    }`;
  }
}

/** Returns the release with which an instance answers, or the reason why it does not. */
export function askWeb(port: number): Promise<string> {
  return fetch(`http://127.0.0.1:${port}/`)
    .then((answer) => (answer.ok ? answer.text() : `status ${answer.status}`))
    .catch((error: unknown) => `port ${port}: ${String(error)}`);
}

function commandOf(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  } catch {
    // The process has exited in the meantime.
    return [];
  }
}
