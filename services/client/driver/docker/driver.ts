import { existsSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, ok, type Result, type Timers } from "#core/base";
import { containerPlugin } from "#core/drivers";
import { type Driver, driverPlugin, type KillRuleOf, type NetworkOwner, startFailed } from "#client/driver/contract";
import type { Containers } from "./containers.ts";
import { Probe } from "./probe.ts";
import type { Setup } from "./setup.ts";

const pluginNamed = (name: Setup["name"]) =>
  driverPlugin(name, containerPlugin, (options, context) => containerDriver({ name, options, context }));

export const docker = pluginNamed("docker");
export const podman = pluginNamed("podman");

/** Loads most of the driver when it is first needed, so that a node without containers does not pay for it. */
class LazyContainers {
  readonly #setup: Setup;
  loaded: Containers | undefined;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  async use<T>(act: (containers: Containers) => Promise<Result<T>>): Promise<Result<T>> {
    const module = await import("./containers.ts");
    try {
      this.loaded ??= new module.Containers(this.#setup);
    } catch (cause) {
      return err("io", `the driver ${this.#setup.name} cannot work: ${failureOf(cause).message}`);
    }
    return act(this.loaded);
  }
}

function containerDriver(setup: Setup): Driver {
  const probe = new Probe(setup);
  const lazy = new LazyContainers(setup);
  const groupNetwork: NetworkOwner = {
    create: (allocId, hostname, signal) => lazy.use((all) => all.createNetwork(allocId, hostname, signal)),
    remove: (allocId) => lazy.use((all) => all.removeNetwork(allocId)),
  };
  return {
    name: setup.name,
    capabilities: { filesystem: "image", canMount: true },
    defaultKillSignal: "SIGTERM",
    // Docker can join only the network namespace of another container, so this driver has to create the group's
    // network. Podman can join any namespace.
    ...(setup.name === "docker" && { groupNetwork }),
    fingerprint: () => probe.fingerprint(),
    async start(request, watcher, signal = new AbortController().signal) {
      const started = await lazy.use((all) => all.start(request, watcher, signal));
      if (started.ok) return { ok: true, pid: started.value.pid };
      return startFailed(started.failure.message, !["invalid", "denied"].includes(started.failure.code));
    },
    recover: (runId, watcher) => lazy.use((all) => all.recover(runId, watcher)),
    signal: (runId, signal) => lazy.use((all) => all.withRun(runId, (run) => run.signal(signal))),
    confirm: (runId) => lazy.use((all) => all.withRun(runId, (run) => run.confirm())),
    usage: (runId) => lazy.use((all) => all.withRun(runId, (run) => run.usage())),
    exec: (runId, request, signal) => lazy.use((all) => all.withRun(runId, (run) => run.exec(request, signal))),
    address: (runId) => lazy.loaded?.address(runId),
    exitTimeMs: (runId) => lazy.loaded?.exitTimeMs(runId),
    processesOf: (runId) => lazy.loaded?.processesOf(runId),
    release: async (runId) => void (await lazy.use((all) => all.release(runId))),
    async forgetOthers(claimed) {
      if (existsSync(setup.context.stateDirectory)) await lazy.use((all) => all.forgetOthers(claimed));
    },
    settle: async () => lazy.loaded?.settle(),
  };
}

/**
 * Cleans up the containers of an agent that is not running. Depending on `how`, it stops them according to their kill
 * rules or removes them. `found` learns the running tasks before any is signalled. Returns their number.
 */
export async function endContainers(
  driversDirectory: string,
  how: KillRuleOf | "remove",
  timers: Timers,
  found?: (runIds: ReadonlySet<string>) => Result<unknown>,
): Promise<Result<number>> {
  let count = 0;
  for (const folder of [docker, podman].map(({ name }) => join(driversDirectory, name))) {
    if (!existsSync(folder)) continue;
    const ended = await (await import("./dangling.ts")).endLeftovers(folder, how, timers, found);
    if (!ended.ok) return ended;
    count += ended.value;
  }
  return ok(count);
}
