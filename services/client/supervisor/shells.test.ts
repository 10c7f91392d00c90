import { spawn } from "node:child_process";
import { expect, onTestFinished, test, vi } from "vitest";
import { findShell } from "./shells.ts";

/** A test cannot hold a process inside execve(2), so the first read of these files pretends that it is there. */
const emptyOnce = vi.hoisted(() => new Set<string>());

vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  const readFileSync = (path: string, encoding: "utf8") =>
    emptyOnce.delete(path) ? "" : fs.readFileSync(path, encoding);
  return { ...fs, readFileSync };
});

test.runIf(process.platform === "linux")("a shell is found while the kernel is still loading it", () => {
  const base = `/runs/${process.pid}`;
  const shell = spawn("/bin/sh", ["-c", "read line", base], { detached: true });
  onTestFinished(() => void shell.kill());
  emptyOnce.add(`/proc/${shell.pid}/cmdline`);
  expect(findShell(base)?.pid).toBe(shell.pid);
});
