/** A `-dev` agent removes the folders of its client when it exits. These tests check that it removes only its own. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { AgentProcess } from "#test/support";

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "drover-folders-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function startAndStop(args: string[], folder: string): Promise<void> {
  await (await AgentProcess.start(args, folder)).stop();
}

test.for(["client", "alloc"])("-dev refuses a data directory whose folder %s has files of the user", async (name) => {
  const folder = newFolder();
  const data = join(folder, "project");
  mkdirSync(join(data, name), { recursive: true });
  writeFileSync(join(data, name, "app.js"), "");
  await expect(startAndStop(["-dev", "-data-dir", data], folder)).rejects.toThrow(`${join(data, name)} is not empty`);
  expect(readdirSync(data, { recursive: true })).toEqual([name, join(name, "app.js")]);
});

test("-dev takes over from a killed -dev agent, but not from a permanent one", async () => {
  const folder = newFolder();
  const dev = ["-dev", "-data-dir", join(folder, "data")];
  const node = join(folder, "data", "client", "node.json");
  await (await AgentProcess.start(dev, folder)).kill();
  await startAndStop(dev, folder);
  expect(existsSync(node)).toBe(false);

  await (await AgentProcess.start(dev, folder)).kill();
  await startAndStop(["-server", "-client", "-bind", "127.0.0.1", ...dev.slice(1)], folder);
  const identity = readFileSync(node, "utf8");
  await expect(startAndStop(dev, folder)).rejects.toThrow("an agent with -dev would remove it");
  expect(readFileSync(node, "utf8")).toBe(identity);
});
