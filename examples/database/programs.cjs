"use strict";
// Starts and stops the programs of a demo, which keep their files in one temporary folder.
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync } = require("node:fs");
const { createServer } = require("node:net");
const { tmpdir } = require("node:os");
const { delimiter, join } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");

const WAIT_MS = 90_000;
const KILL_AFTER_MS = 30_000;
const OUTPUT_MAX = 4000;
const DEBIAN_POSTGRES = "/usr/lib/postgresql";

const searched = [
  ...(existsSync(DEBIAN_POSTGRES) ? readdirSync(DEBIAN_POSTGRES) : []).map((name) =>
    join(DEBIAN_POSTGRES, name, "bin"),
  ),
  ...process.env.PATH.split(delimiter),
  join(process.env.DROVER_COMPONENTS ?? "/opt/drover-components", "bin"),
];

/** Returns the path of the first of these programs that is installed. */
function find(...names) {
  const found = names.flatMap((name) => searched.map((folder) => join(folder, name))).find((path) => existsSync(path));
  if (found === undefined) throw new Error(`no ${names.join(" or ")} on the PATH: .ci/components installs it`);
  return found;
}

/** Returns a free port for each name. */
async function freePorts(...names) {
  const servers = names.map(() => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = Object.fromEntries(names.map((name, index) => [name, servers[index].address().port]));
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

class Programs {
  folder = mkdtempSync(join(tmpdir(), "drover-demo-"));
  /** The programs get none of the user's variables, because those may point to a real cluster. */
  env = { PATH: searched.join(delimiter), HOME: this.folder };
  #running = new Set();
  #abort = new AbortController();

  constructor() {
    // PostgreSQL may run as another user, who must be able to enter this folder.
    chmodSync(this.folder, 0o711);
  }

  /** A signal that is aborted when the demo has to end. Its reason is an error if a server has failed. */
  get signal() {
    return this.#abort.signal;
  }

  /** Runs a demo until it ends, fails or is interrupted, and then stops its programs. */
  runDemo(main, steps) {
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => this.interrupt());
    // Writing to a closed terminal must not crash the script before it has stopped the programs.
    process.stdout.on("error", () => this.interrupt());
    void main()
      .catch((error) => {
        steps.quiet();
        if (this.signal.reason === "interrupted") return;
        process.stderr.write(`${error.message}\n`);
        process.exitCode = 1;
      })
      .then(() => this.stop());
  }

  interrupt() {
    this.#abort.abort("interrupted");
  }

  /**
   * Runs a program until it exits. On a terminal it has its own process group, so that Ctrl-C reaches only this script,
   * which then stops the programs in order.
   */
  async run([command, ...args], options = {}) {
    this.signal.throwIfAborted();
    const detached = process.stdin.isTTY === true;
    const child = spawn(command, args, { cwd: this.folder, env: this.env, detached, ...options });
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk) => (output = (output + chunk).slice(-OUTPUT_MAX)));
    this.#running.add(child);
    const [code] = await once(child, "exit").finally(() => this.#running.delete(child));
    if (code !== 0) throw new Error(`${command} ${args.join(" ")} failed:\n${output}`);
  }

  /** Runs a server in the background. If it fails, the demo ends. */
  serve(words, options) {
    this.run(words, options).catch((error) => this.#abort.abort(error));
  }

  /** Repeats `attempt` until it succeeds. */
  async until(what, attempt) {
    for (const deadline = Date.now() + WAIT_MS; ; await pause(200)) {
      this.signal.throwIfAborted();
      try {
        return await attempt();
      } catch (cause) {
        if (Date.now() > deadline) throw new Error(`${what} did not start: ${cause.message}`, { cause });
      }
    }
  }

  /**
   * Stops the programs in reverse order, because Vault and Consul must still be running when the agent revokes its
   * leases and removes its services.
   */
  async stop() {
    this.interrupt();
    for (const child of [...this.#running].toReversed()) {
      const timer = setTimeout(() => child.kill("SIGKILL"), KILL_AFTER_MS);
      if (child.kill("SIGINT")) await once(child, "exit");
      clearTimeout(timer);
    }
    rmSync(this.folder, { recursive: true, force: true });
  }
}

module.exports = { find, freePorts, Programs };
