import { accessSync, constants, existsSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { type DriverFingerprint, healthy, undetected } from "#client/driver/contract";
import { connectionTo, endpointOf } from "./endpoint.ts";
import type { Setup } from "./setup.ts";

const ANSWER_MS = 10_000;

const ADVICE = {
  docker: "Install Docker (in Debian: docker.io) and start it",
  podman: "Install Podman and run `systemctl enable --now podman.socket`",
};

interface DaemonFacts {
  readonly ServerVersion: string;
  readonly OSType: string;
  readonly Runtimes?: object;
}

/** Checks whether the daemon works. The check avoids dockerode, which takes half a second and 20 MB to load. */
export class Probe {
  readonly #setup: Setup;
  #last: DriverFingerprint;

  constructor(setup: Setup) {
    this.#setup = setup;
    // A driver that has been used before counts as detected. After a reboot, the agent may start before the daemon, and
    // the tasks must then be retried and not refused.
    this.#last = { ...undetected(""), detected: existsSync(setup.context.stateDirectory) };
  }

  async fingerprint(): Promise<DriverFingerprint> {
    try {
      // A daemon starts several programs to answer /info, so a daemon that is already healthy is only pinged.
      if (this.#last.healthy) await this.#get("/_ping");
      else this.#last = this.#healthy(JSON.parse(await this.#get("/info")) as DaemonFacts);
    } catch (cause) {
      this.#last = { ...this.#last, healthy: false, description: this.#explain(cause as NodeJS.ErrnoException) };
    }
    return this.#last;
  }

  #healthy(facts: DaemonFacts): DriverFingerprint {
    const { name, options } = this.#setup;
    return healthy(name, {
      version: facts.ServerVersion,
      os_type: facts.OSType,
      runtimes: Object.keys(facts.Runtimes ?? {})
        .toSorted()
        .join(","),
      ...(options.allow_privileged && { "privileged.enabled": "true" }),
      ...(options.volumes.enabled && { "volumes.enabled": "true" }),
    });
  }

  #explain({ code, message }: NodeJS.ErrnoException): string {
    const { name } = this.#setup;
    const { address } = endpointOf(this.#setup);
    if (code === "EACCES") return `The agent may not open ${address}. Run it as root or in the group of that socket`;
    if (code === "ABORT_ERR") return `The daemon at ${address} does not answer. Look at its log`;
    const isAbsent = code === "ENOENT" || code === "ECONNREFUSED";
    // A daemon that is being killed still accepts connections for a moment, and then resets them.
    const hasHungUp = code === "ECONNRESET" || code === "EPIPE";
    if (this.#last.detected && (isAbsent || hasHungUp)) return `The daemon at ${address} has stopped. Start it again`;
    if (!isAbsent) return `The daemon at ${address} cannot be used: ${message}`;
    return `No daemon listens at ${address}. ${ADVICE[name]}, or set endpoint in plugin "${name}"`;
  }

  async #get(path: string): Promise<string> {
    const connection = connectionTo(endpointOf(this.#setup));
    if (connection.socketPath !== undefined) accessSync(connection.socketPath, constants.W_OK);
    const { get } = connection.cert ? await import("node:https") : await import("node:http");
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ ...connection, path, agent: false, signal: AbortSignal.timeout(ANSWER_MS) }, resolve).on("error", reject);
    });
    const body = (await answer.setEncoding("utf8").toArray()).join("");
    if (answer.statusCode !== 200) throw new Error(`it answers ${path} with status ${answer.statusCode}`);
    return body;
  }
}
