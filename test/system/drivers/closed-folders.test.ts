import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { canIsolate } from "#test/isolation";
import { AgentProcess, type AllocRow, drover, eventLines, freePorts, scriptJob, until } from "#test/support";

const CONFIG = `server { enabled = true }
client {
  enabled = true
  network_interface = "lo"
}
plugin "raw_exec" {
  config { enabled = true }
}`;
const PLANT = "for file in /id /local/id /alloc/data/id; do cp /usr/bin/id $file; chmod 6755 $file; done";
const STRANGER = { uid: 4321, gid: 4321 };

function shellTask(Name: string, Driver: string, User: string, script: string): object {
  const LogConfig = { MaxFiles: 1, MaxFileSizeMB: 1 };
  return { Name, Driver, User, LogConfig, Config: { command: "/bin/sh", args: ["-ec", script] } };
}

describe.runIf(canIsolate())("the setuid and setgid programs of an isolated task", () => {
  let folder: string;
  let agent: AgentProcess;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "drover-closed-"));
    chmodSync(folder, 0o711);
    writeFileSync(join(folder, "agent.hcl"), CONFIG);
    const args = ["-config", "agent.hcl", "-data-dir", join(folder, "data")];
    agent = await AgentProcess.start(args, folder, await freePorts());
  });

  afterAll(async () => {
    await agent.stop();
    await drover(["agent", "stop-tasks", "-data-dir", join(folder, "data")], folder);
    rmSync(folder, { recursive: true, force: true });
  });

  test.each([[[]], [["root"]], [["daemon"]]])("are out of reach with raw_exec tasks as %j", async (users) => {
    const id = ["plant", ...users].join("-");
    const plain = users.map((user) => shellTask(user, "raw_exec", user, "id -un >$NOMAD_ALLOC_DIR/data/user"));
    const Tasks = [shellTask("main", "exec", "", PLANT), ...plain];
    await agent.call("/v1/jobs", scriptJob(id, "", { type: "batch", group: { Tasks } }));
    const root = await until("the tasks have ended", async () => {
      const [row] = await agent.call<AllocRow[]>(`/v1/job/${id}/allocations`);
      if (row?.ClientStatus === "failed") throw new Error(eventLines(row).join("\n"));
      return row?.ClientStatus === "complete" && join(folder, "data/alloc", row.ID);
    });
    for (const user of users) expect(readFileSync(join(root, "alloc/data/user"), "utf8")).toBe(`${user}\n`);
    for (const file of ["main/id", "main/local/id", "alloc/data/id"])
      expect(spawnSync(join(root, file), STRANGER).error).toMatchObject({ code: "EACCES" });
  });
});
