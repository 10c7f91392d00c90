"use strict";
// Rolls a good and a bad version of a service out through two regions. It needs only Node and Envoy.
// Start it with: node examples/canary/demo.cjs
const { randomBytes } = require("node:crypto");
const { existsSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");
const { build, install, root } = require("../../bin/start/prepare.cjs");
const { Steps } = require("../../bin/start/steps.cjs");
const { find, freePorts, Programs } = require("../database/programs.cjs");

const REGIONS = ["eu", "us"];
const WIDTHS = [8, 12, 11, 7, 18, 18, 0];
const drover = [process.execPath, join(root, "bin/drover")];
const programs = new Programs();
const { env, folder, signal } = programs;
const isTerminal = process.stdout.isTTY === true;
const steps = new Steps(isTerminal);
const say = (text) => steps.say(text);
const get = async (path) => (await fetch(env.DROVER_ADDR + path, { signal: AbortSignal.timeout(10_000) })).json();

function command(...words) {
  say(`drover ${words.join(" ")}`);
  return programs.run([...drover, ...words], { cwd: __dirname });
}

async function startRegions() {
  const encrypt = randomBytes(32).toString("base64");
  const peers = [];
  for (const region of REGIONS) {
    const ports = await freePorts("http", "rpc", "serf", "dns");
    const server = { bootstrap_expect: 1, encrypt, authoritative_region: REGIONS[0], retry_join: peers };
    writeFileSync(
      join(folder, `${region}.json`),
      JSON.stringify({ region, ports, server, client: { cpu_total_compute: 8000 } }),
    );
    programs.serve([...drover, "agent", "-dev", `-config=${region}.json`]);
    env.DROVER_ADDR ??= `http://127.0.0.1:${ports.http}`;
    peers.push(`127.0.0.1:${ports.serf}`);
    await programs.until(`the region ${region}`, async () => {
      if ((await get(`/v1/nodes?region=${region}`))[0]?.Status !== "ready") throw new Error("its node is not ready");
    });
  }
}

function rowOf(region, deployment) {
  const state = deployment?.TaskGroups?.api?.Progressive;
  const step = state?.Steps[state.Step];
  const counts = (samples) => (samples?.Requests ? `${samples.Errors}/${samples.Requests} failed` : "-");
  const share = state ? `${state.CanaryPercent} %` : "-";
  return [
    region,
    deployment?.Status ?? "-",
    state?.Phase ?? "-",
    share,
    counts(step?.Canary),
    counts(step?.Baseline),
    step?.Verdict || "-",
  ];
}

/** Shows the deployments of a version until they have ended. On a terminal, the table is updated in place. */
async function watch(version) {
  steps.quiet();
  for (let shown = ""; ; await pause(500, undefined, { signal })) {
    const lists = await Promise.all(REGIONS.map((region) => get(`/v1/job/api/deployments?region=${region}`)));
    const deployments = lists.map((list) => list.find(({ JobVersion }) => JobVersion === version));
    const rows = [
      ["Region", "Status", "Phase", "Share", "Canary", "Baseline", "Verdict"],
      ...REGIONS.map((region, at) => rowOf(region, deployments[at])),
    ];
    const table = rows.map((row) => `${row.map((cell, at) => cell.padEnd(WIDTHS[at])).join(" ")}\n`).join("");
    if (table !== shown)
      process.stdout.write(isTerminal && shown ? `\x1b[${rows.length}A\x1b[J${table}` : `\n${table}`);
    shown = table;
    if (!deployments.every((each) => ["successful", "failed", "cancelled"].includes(each?.Status))) continue;
    process.stdout.write(
      `\n${REGIONS.map((region, at) => `${region}: ${deployments[at].StatusDescription}\n`).join("")}\n`,
    );
    return;
  }
}

async function main() {
  find("envoy");
  if (!existsSync(join(root, "dist/commands.json"))) {
    await install(say, steps, signal);
    await build(say, steps, signal);
  }
  say("starting the regions eu and us");
  await startRegions();
  for (const region of REGIONS) {
    await command("config", "write", `-region=${region}`, "api-defaults.hcl");
    await command("intention", "create", `-region=${region}`, "web", "api");
  }
  await Promise.all([
    command("job", "run", "-var=release=first", "api.drover.hcl"),
    command("job", "run", "web.drover.hcl"),
  ]);
  say("a good version gets all traffic in eu, and then in us");
  await command("job", "run", "-detach", "-var=release=good", "api.drover.hcl");
  await watch(1);
  say("a version with 10 % errors loses its traffic in eu, and never reaches us");
  await command("job", "run", "-detach", "-var=release=bad", "-var=error_percent=10", "api.drover.hcl");
  await watch(2);
}

programs.runDemo(main, steps);
