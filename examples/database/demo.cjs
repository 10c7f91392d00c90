"use strict";
// Runs the job `shop` with real Consul, Vault and PostgreSQL processes.
const { randomUUID } = require("node:crypto");
const { chownSync, existsSync, mkdirSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");
const { build, install, root } = require("../../bin/start/prepare.cjs");
const { Steps } = require("../../bin/start/steps.cjs");
const { find, freePorts, Programs } = require("./programs.cjs");

const USAGE = `Usage: node examples/database/demo.cjs [SECONDS]

Runs the job shop with real Consul, Vault and PostgreSQL processes. A database user lives for at most SECONDS, by default 30.
Consul, PostgreSQL, and OpenBao or Vault must be installed. Ctrl-C stops all processes and deletes their files.
`;
const NOBODY = 65_534;
const lifeSeconds = Number(process.argv[2] ?? 30);
if (!Number.isInteger(lifeSeconds) || lifeSeconds < 1) {
  const wantsHelp = ["-h", "-help", "--help"].includes(process.argv[2]);
  (wantsHelp ? process.stdout : process.stderr).write(USAGE);
  process.exit(wantsHelp ? 0 : 1);
}
const drover = [process.execPath, join(root, "bin/drover")];
const password = randomUUID();
const programs = new Programs();
const { env, folder, signal } = programs;
const steps = new Steps(process.stdout.isTTY === true);
const say = (text) => steps.say(text);

async function call(url, content, headers) {
  const body = typeof content === "object" ? JSON.stringify(content) : content;
  const answer = await fetch(url, {
    headers,
    signal: AbortSignal.timeout(30_000),
    ...(body && { method: "PUT", body }),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${text}`);
  return text;
}

const consul = (path, body) => call(`${env.CONSUL_HTTP_ADDR}/v1/${path}`, body);
const vault = (path, body) => call(`${env.VAULT_ADDR}/v1/${path}`, body, { "x-vault-token": env.VAULT_TOKEN });

async function startPostgres() {
  // PostgreSQL refuses to run as root.
  const user = process.getuid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const cwd = join(folder, "postgres");
  mkdirSync(cwd, { mode: 0o700 });
  writeFileSync(join(cwd, "password"), password);
  chownSync(cwd, user.uid ?? -1, user.gid ?? -1);
  const access = ["--username=postgres", "--pwfile=password", "--auth=scram-sha-256"];
  await programs.run([find("initdb"), "--no-sync", ...access, "data"], { cwd, ...user });
  const { port } = await freePorts("port");
  programs.serve([find("postgres"), "-D", "data", "-h", "127.0.0.1", "-p", port, "-k", "", "-F"], { cwd, ...user });
  return port;
}

async function startConsul(databasePort) {
  const ports = await freePorts("http", "server", "serf_lan");
  const unused = { dns: -1, grpc: -1, serf_wan: -1 };
  writeFileSync(
    join(folder, "consul.json"),
    JSON.stringify({ ports: { ...ports, ...unused }, disable_update_check: true }),
  );
  programs.serve([find("consul"), "agent", "-dev", "-config-file=consul.json", "-log-level=err"]);
  env.CONSUL_HTTP_ADDR = `http://127.0.0.1:${ports.http}`;
  await programs.until("Consul", () => consul("kv/shop/greeting", "hello"));
  await consul("agent/service/register", { Name: "postgres", Address: "127.0.0.1", Port: databasePort });
}

async function startVault(databasePort) {
  const { port } = await freePorts("port");
  const token = randomUUID();
  const flags = ["-dev", "-dev-no-store-token", `-dev-listen-address=127.0.0.1:${port}`];
  programs.serve([find("bao", "vault"), "server", ...flags], {
    env: { ...env, VAULT_DEV_ROOT_TOKEN_ID: token, BAO_DEV_ROOT_TOKEN_ID: token },
  });
  Object.assign(env, { VAULT_ADDR: `http://127.0.0.1:${port}`, VAULT_TOKEN: token });
  await programs.until("Vault", () => vault("sys/mounts/database", { type: "database" }));
  await programs.until("PostgreSQL", () =>
    vault("database/config/postgres", {
      plugin_name: "postgresql-database-plugin",
      connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${databasePort}/postgres?sslmode=disable`,
      username: "postgres",
      password,
      allowed_roles: ["shop"],
    }),
  );
  await vault("database/roles/shop", {
    db_name: "postgres",
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
    default_ttl: Math.min(lifeSeconds, 15),
    max_ttl: lifeSeconds,
  });
}

/** Starts Drover and lets Vault trust it. The agent gets no Vault token. Its tasks log in with their identities. */
async function startAgent() {
  const ports = await freePorts("http", "rpc", "serf");
  const config = {
    ports,
    consul: { address: env.CONSUL_HTTP_ADDR },
    vault: { enabled: true, address: env.VAULT_ADDR, default_identity: { aud: ["vault.io"], ttl: "1h" } },
  };
  writeFileSync(join(folder, "agent.json"), JSON.stringify(config));
  programs.serve([...drover, "agent", "-dev", "-config=agent.json"], { env: { PATH: env.PATH } });
  env.DROVER_ADDR = `http://127.0.0.1:${ports.http}`;
  await programs.until("Drover", () => call(`${env.DROVER_ADDR}/.well-known/jwks.json`));
  await programs.run([...drover, "setup", "vault", "-y"]);
  await vault("sys/policies/acl/shop", { policy: 'path "database/creds/shop" { capabilities = ["read"] }' });
  const { data: usual } = JSON.parse(await vault("auth/jwt-nomad/role/nomad-workloads"));
  const claims = { nomad_namespace: "default", nomad_job_id: "shop" };
  await vault("auth/jwt-nomad/role/shop", { ...usual, bound_claims: claims, token_policies: ["shop"] });
}

async function findShop() {
  const [instance] = JSON.parse(await consul("health/service/shop?passing"));
  if (instance === undefined) throw new Error("Consul knows no healthy instance");
  return `http://${instance.Service.Address}:${instance.Service.Port}/`;
}

async function explain(url, databasePort) {
  const [{ ID }] = JSON.parse(await call(`${env.DROVER_ADDR}/v1/job/shop/allocations`));
  process.stdout.write(`
shop answers at ${url} and gets a new database user before the old one ends.
The first new user comes in about ${lifeSeconds} seconds. In another terminal:

    export DROVER_ADDR=${env.DROVER_ADDR}
    bin/drover alloc template status ${ID.slice(0, 8)}
    curl -X PUT -d welcome ${env.CONSUL_HTTP_ADDR}/v1/kv/shop/greeting
    psql postgresql://postgres:${password}@127.0.0.1:${databasePort} -c '\\du'
    bin/drover job stop shop    # This also removes its database user.

Ctrl-C ends everything and leaves nothing behind.

`);
}

/** Returns the message to print when shop does not answer. */
async function explainSilence(error) {
  const job = await call(`${env.DROVER_ADDR}/v1/job/shop`).then(JSON.parse, () => undefined);
  return job?.Stop ? "shop was stopped, as you asked. Ctrl-C ends the demo." : `shop does not answer: ${error.message}`;
}

async function printChanges(url) {
  for (let last; !signal.aborted; await pause(500)) {
    const text = await call(url).catch(explainSilence);
    if (text !== last) say(text.trim());
    last = text;
  }
  signal.throwIfAborted();
}

async function main() {
  for (const names of [["consul"], ["bao", "vault"], ["postgres"], ["psql"]]) find(...names);
  if (!existsSync(join(root, "dist/commands.json"))) {
    await install(say, steps, signal);
    await build(say, steps, signal);
  }
  say("starting PostgreSQL, Consul and Vault");
  const databasePort = await startPostgres();
  await Promise.all([startConsul(databasePort), startVault(databasePort)]);
  say("starting Drover");
  await startAgent();
  say("running the job shop");
  await programs.run([...drover, "job", "run", "-detach", "shop.drover.hcl"], { cwd: __dirname });
  const url = await programs.until("shop", findShop);
  await explain(url, databasePort);
  await printChanges(url);
}

programs.runDemo(main, steps);
