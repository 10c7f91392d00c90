import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runCommand } from "#cli/shell";
import { command } from "./validate.ts";

const client = (text: string): string => `client {\nenabled = true\nservers = ["127.0.0.1"]\n${text}\n}`;

test.each([
  [client('host_volume "data" { path = "/missing/data" }'), "/missing/data"],
  [client('network_interface = "missing0"'), "missing0"],
  [
    `${client("")}\ntls {\nhttp = true\nca_file = "/missing/a"\ncert_file = "/missing/a"\nkey_file = "/missing/a"\n}`,
    "/missing/a",
  ],
])("what this machine lacks is an error where the agent runs, and a warning elsewhere (%#)", async (text, missing) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-validate-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "agent.hcl"), `data_dir = "${folder}/data"\n${text}`);
  const validate = async (): Promise<[number, string]> => {
    const written: string[] = [];
    const write = (part: string | Uint8Array) => void written.push(String(part));
    const io = { out: write, err: write, readAll: () => Promise.resolve(""), isTerminal: false };
    const signal = new AbortController().signal;
    return [await runCommand(command, [folder], { program: "drover", io, env: {}, signal }), written.join("")];
  };
  expect(await validate()).toEqual([0, expect.stringContaining(missing)]);
  mkdirSync(join(folder, "data"));
  expect(await validate()).toEqual([1, expect.stringContaining(missing)]);
});
