import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { product } from "#core/base";
import {
  AgentProcess,
  type AgentPorts,
  type AllocRow,
  checkout,
  component,
  eventLines,
  freePorts,
  rootComponents,
  runProgram,
  scriptJob,
  until,
} from "#test/support";
import { type Fault, Skip, type Trial } from "../fault.ts";
import { type Cloud, REGION, startCloud } from "./cloud.ts";
import { bootGuest, DEBOOTSTRAP, type Guest, HOST, QEMU, STEP_MS } from "./guest.ts";

const POLL_MS = 2000;
const TASKS = "pgrep -xf 'sleep 86400'";
const MEMORY_MIB = 64;
/** Waits for the unit that the user data starts. That unit would repeat a failed attempt forever. */
const AWAIT_SETUP = `cloud-init status --wait
  until systemctl is-active --quiet drover-client; do
    test "$(systemctl show -P NRestarts drover-setup)" = 0
    sleep 5
  done`;

export const machine: Fault = {
  name: "machine",
  what: "a machine installs the package with cloud-init, joins over TLS, and keeps its tasks through an upgrade",
  isLong: true,
  async run(trial) {
    if (process.arch !== "x64" || !rootComponents(QEMU, DEBOOTSTRAP) || !component("terraform"))
      throw new Skip("this needs amd64, root and .ci/components");
    const ports = await freePorts();
    const cloud = await startCloud(trial, await buildPackages(trial.folder), ports.rpc);
    const server = await startServer(trial, cloud, ports);
    const guest = await bootGuest(trial, cloud.address);
    try {
      await guest.run(AWAIT_SETUP);
      await upgradeUnderTasks(guest, server, cloud);
      await runServerUnit(guest);
      await purge(guest);
    } catch (error) {
      const logs = await guest.run("cat /var/log/cloud-init-output.log; journalctl --no-pager").catch(String);
      writeFileSync(join(trial.folder, "guest.log"), logs);
      throw error;
    }
  },
};

async function buildPackages(folder: string): Promise<ReadonlyMap<string, string>> {
  const paths = new Map<string, string>();
  for (const label of ["first", "second"]) {
    const build = [process.execPath, join(checkout, "dist/cli/build/package/main.js"), "-arch", "amd64", "-fast"];
    await runProgram(["env", `XDG_CONFIG_HOME=${folder}`, ...build, "-label", label, "-out", folder]);
    paths.set(`${label}.deb`, join(folder, `drover_${product.version}+${label}_amd64.deb`));
  }
  return paths;
}

async function startServer(trial: Trial, { serverSecrets }: Cloud, ports: AgentPorts): Promise<AgentProcess> {
  const file = (name: string, text: string): string => {
    writeFileSync(join(trial.folder, name), text);
    return join(trial.folder, name);
  };
  const config = {
    region: REGION,
    data_dir: join(trial.folder, "server"),
    advertise: { rpc: `${HOST}:${ports.rpc}` },
    // The emulated machine may need minutes for a restart, and must not be taken for lost meanwhile.
    server: { enabled: true, heartbeat_grace: `${STEP_MS}ms` },
    tls: {
      rpc: true,
      ca_file: file("ca.pem", serverSecrets.ca_cert_pem),
      cert_file: file("cert.pem", serverSecrets.cert_pem),
      key_file: file("key.pem", serverSecrets.key_pem),
    },
  };
  const args = ["-config", file("server.json", JSON.stringify(config))];
  const server = await AgentProcess.start(args, trial.folder, ports, "health");
  trial.afterwards(() => server.stop());
  return server;
}

async function upgradeUnderTasks(guest: Guest, server: AgentProcess, cloud: Cloud): Promise<void> {
  const lasting = ["raw_exec", "exec"];
  for (const Driver of lasting) {
    const task = { Driver, Resources: { CPU: 20, MemoryMB: MEMORY_MIB } };
    await server.call("/v1/jobs", scriptJob(Driver, "exec sleep 86400", { task }));
  }
  for (const job of lasting) await reaches(server, job, "running");
  const pids = await guest.run(TASKS);
  assert.equal(pids.split("\n").length, lasting.length);

  await guest.run(`curl -fsSO ${cloud.address}second.deb; dpkg -i second.deb`);
  assert.match(await agentProgram(guest), /\+first-\w+\/node\/bin\/node$/);
  await runBatch(server, cloud, "before-restart");
  await guest.run("systemctl restart drover-client");
  await runBatch(server, cloud, "after-restart");
  assert.match(await agentProgram(guest), /\+second-\w+\/node\/bin\/node$/);
  // Now only the supervisor uses the first build, and this installation must not remove that.
  await guest.run("dpkg -i second.deb; ls /usr/lib/drover/builds/*+first-*/node/bin/node");
  await runBatch(server, cloud, "after-reinstallation");

  assert.equal(await guest.run(TASKS), pids);
  const limits = await guest.run("cat /sys/fs/cgroup/drover.slice/*/memory.max");
  assert.ok(limits.split("\n").includes(String(MEMORY_MIB * 2 ** 20)), `the memory limits are ${limits}`);
  for (const job of lasting) {
    await reaches(server, job, "running");
    await server.call(`/v1/job/${job}`, undefined, "DELETE");
    await reaches(server, job, "complete");
  }
  await guest.run(`! ${TASKS}`);
}

function agentProgram(guest: Guest): Promise<string> {
  return guest.run("readlink /proc/$(systemctl show -P MainPID drover-client)/exe");
}

/** Runs a task for which the agent must load further files: those of the template worker and of the downloader. */
async function runBatch(server: AgentProcess, cloud: Cloud, job: string): Promise<void> {
  const task = {
    Templates: [{ EmbeddedTmpl: "{{ add 40 2 }}", DestPath: "local/sum" }],
    Artifacts: [{ GetterSource: `${cloud.address}meta-data`, RelativeDest: "local" }],
  };
  await server.call(
    "/v1/jobs",
    scriptJob(job, "grep 42 local/sum && test -s local/meta-data", { type: "batch", task }),
  );
  await reaches(server, job, "complete");
}

/** Waits until the only allocation of a job has this status. */
async function reaches(server: AgentProcess, job: string, status: string): Promise<void> {
  const look = async (): Promise<boolean> => {
    const [first, ...others] = await server.call<AllocRow[]>(`/v1/job/${job}/allocations`);
    if (first && (others.length > 0 || first.ClientStatus === "failed"))
      assert.fail(
        `${job} has failed or was replaced:\n${[first, ...others].flatMap((each) => eventLines(each)).join("\n")}`,
      );
    return first?.ClientStatus === status;
  };
  await until(`${job} is ${status}`, look, STEP_MS, POLL_MS);
}

/** Turns the guest into a region of its own, and uses those parts of a server that its sandbox could break. */
async function runServerUnit(guest: Guest): Promise<void> {
  const config = {
    // The client has left files of root in the folder above.
    data_dir: "/var/lib/drover/region",
    log_file: "/var/log/drover/agent.log",
    server: { enabled: true, encrypt: Buffer.alloc(32).toString("base64") },
    audit: { enabled: true },
  };
  const call = "curl -fs --retry 300 --retry-delay 2 --retry-all-errors http://127.0.0.1:4646";
  await guest.run(`systemctl stop drover-setup.timer drover-setup.service drover-client
    rm -r /etc/drover/* /var/lib/drover/version
    echo '${JSON.stringify(config)}' >/etc/drover/agent.json
    systemctl start drover-server
    ${call}/v1/var/kept -X PUT -d '{"Items": {"answer": "forty-two"}}'
    ${call}/v1/jobs -X PUT -d '${JSON.stringify(scriptJob("unplaced", "true"))}'
    ${call}/v1/operator/snapshot -o /tmp/snapshot
    ${call}/ui/
    systemctl reload drover-server
    ${call}/v1/agent/health
    test "$(systemctl show -P NRestarts drover-server)" = 0
    systemctl restart drover-server
    test -s ${config.log_file}`);
  assert.match(await guest.run(`${call}/v1/var/kept`), /forty-two/);
  const status = await guest.run("cat /proc/$(systemctl show -P MainPID drover-server)/status");
  for (const line of [/^Uid:\t[1-9]/m, /^CapBnd:\t0+$/m, /^Seccomp:\t2$/m]) assert.match(status, line);
}

async function purge(guest: Guest): Promise<void> {
  assert.match(await guest.run("dpkg --purge drover"), /\/var\/lib\/drover is not empty and was kept/);
  await guest.run("ls /var/lib/drover/region/server/keystore/* /etc/drover/agent.json; ! pgrep -u drover");
}
