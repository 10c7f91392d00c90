"use strict";
// Runs three services in the native mesh: web may call api, and stranger may not. It needs only Node and Envoy.
// Start it with: node examples/native-mesh/demo.cjs
const { existsSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");
const { build, install, root } = require("../../bin/start/prepare.cjs");
const { Steps } = require("../../bin/start/steps.cjs");
const { find, freePorts, Programs } = require("../database/programs.cjs");

const drover = [process.execPath, join(root, "bin/drover")];
const programs = new Programs();
const { env, folder, signal } = programs;
const steps = new Steps(process.stdout.isTTY === true);
const say = (text) => steps.say(text);
const get = (url) => fetch(url, { signal: AbortSignal.timeout(10_000) });

function command(...words) {
  say(`drover ${words.join(" ")}`);
  return programs.run([...drover, ...words], { cwd: __dirname });
}

async function startAgent() {
  const ports = await freePorts("http", "rpc", "serf", "dns");
  writeFileSync(join(folder, "agent.json"), JSON.stringify({ ports, mesh: { provider: "native" } }));
  programs.serve([...drover, "agent", "-dev", "-config=agent.json"]);
  env.DROVER_ADDR = `http://127.0.0.1:${ports.http}`;
  await programs.until("Drover", async () => (await get(`${env.DROVER_ADDR}/v1/nodes`)).json());
}

/** Waits until a service answers with the expected status, and returns its address. */
function findService(name, status) {
  return programs.until(name, async () => {
    const [instance] = await (await get(`${env.DROVER_ADDR}/v1/service/${name}`)).json();
    if (instance === undefined) throw new Error("it has no instance");
    const url = `http://127.0.0.1:${instance.Port}/`;
    const answer = await get(url);
    if (answer.status !== status) throw new Error(await answer.text());
    return url;
  });
}

async function printChanges(urls) {
  for (const last = new Map(); !signal.aborted; await pause(500))
    for (const url of urls) {
      const text = await get(url).then(
        (answer) => answer.text(),
        (error) => `${url} does not answer: ${error.message}`,
      );
      if (text !== last.get(url) && !signal.aborted) say(text.trim());
      last.set(url, text);
    }
  signal.throwIfAborted();
}

async function main() {
  find("envoy");
  if (!existsSync(join(root, "dist/commands.json"))) {
    await install(say, steps, signal);
    await build(say, steps, signal);
  }
  say("starting Drover");
  await startAgent();
  await command("config", "write", "api-defaults.hcl");
  await command("intention", "create", "web", "api");
  await command("job", "run", "-detach", "shop.drover.hcl");
  const urls = [await findService("web", 200), await findService("stranger", 403)];
  process.stdout.write(`
web and stranger both call api through two Envoys and mutual TLS, but only web has an intention. In another terminal:

    export DROVER_ADDR=${env.DROVER_ADDR}
    curl ${urls.join(" ")}
    bin/drover intention check stranger api
    bin/drover intention create stranger api
    bin/drover mesh ca rotate

Ctrl-C ends everything and leaves nothing behind.

`);
  await printChanges(urls);
}

programs.runDemo(main, steps);
