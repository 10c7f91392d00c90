import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { conformanceFolder } from "#test/support";
import { startTestAgent } from "./agent.ts";
import { Expectation } from "./expectation.ts";
import { describeGaps, gapsOf } from "./gaps.ts";
import type { CaseResult } from "./ledger.ts";
import { isOurs, withoutMissingFeatures } from "./ours.ts";
import { parseTranscript, type Transcript, type TranscriptItem } from "./transcript.ts";

const root = join(import.meta.dirname, "../../..");
const NOBODY = "http://127.0.0.1:9";
const WAIT_MS = 20_000;
const KNOWN_FAILURE_WAIT_MS = 3000;
const COMMAND_MS = 60_000;

/** Runs a transcript against a new agent, up to the first step that differs. */
export async function runTranscript(name: string, expected: number): Promise<CaseResult> {
  const transcript = parseTranscript(readFileSync(join(conformanceFolder("cli"), `${name}.txt`), "utf8"));
  const total = transcript.items.length;
  const agent = transcript.withoutAgent
    ? undefined
    : await startTestAgent(transcript.configs).catch((error: unknown) => String(error));
  if (typeof agent === "string")
    return { passed: 0, total, failure: `agent: ${agent.split("\n").slice(0, 3).join(" ")}` };
  const folder = mkdtempSync(join(tmpdir(), "drover-transcript-"));
  try {
    return await new Run(name, transcript, folder, agent?.address ?? NOBODY, expected).run();
  } finally {
    await agent?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Formats a value from an API response the way transcripts write it. */
function shown(value: unknown): string {
  return typeof value === "string" ? value : (JSON.stringify(value) ?? "nothing");
}

type Select = (value: unknown, path: string) => unknown;

/** One replay of a transcript against an agent, with the commands run in bash. */
class Run {
  readonly #name: string;
  readonly #transcript: Transcript;
  readonly #work: string;
  readonly #address: string;
  readonly #expected: number;
  readonly #env: Record<string, string>;
  readonly #expectation = new Expectation();
  readonly #gaps: ReadonlyMap<string, RegExp>;
  readonly #missed: string[] = [];

  constructor(name: string, transcript: Transcript, folder: string, address: string, expected: number) {
    this.#name = name;
    this.#gaps = gapsOf("cli", name);
    this.#transcript = transcript;
    this.#address = address;
    this.#expected = expected;
    this.#work = join(folder, "files");
    const bin = join(folder, "bin");
    mkdirSync(bin);
    symlinkSync(join(root, "bin/drover"), join(bin, "nomad"));
    cpSync(join(conformanceFolder("cli"), "files"), this.#work, { recursive: true });
    this.#env = { PATH: `${bin}:${process.env["PATH"] ?? ""}`, HOME: folder, NOMAD_ADDR: address, TZ: "UTC" };
  }

  async run(): Promise<CaseResult> {
    const total = this.#transcript.items.length;
    for (const [at, item] of this.#transcript.items.entries()) {
      const missed = this.#missed.length;
      const passed = at - missed;
      const failure = await this.#item(item, passed >= this.#expected);
      const isGap = this.#missed.length > missed;
      if (failure !== undefined && !isGap) return { passed, total, failure };
    }
    return { passed: total - this.#missed.length, total, failure: describeGaps(this.#missed) };
  }

  #item(item: TranscriptItem, isKnownToFail: boolean): Promise<string | undefined> {
    if (item.kind === "command") return this.#command(item);
    if (item.kind === "bootstrap") return this.#bootstrap();
    if (item.kind === "capture") return this.#capture(item);
    if (item.kind === "let") return this.#let(item);
    return this.#wait(item, isKnownToFail ? KNOWN_FAILURE_WAIT_MS : WAIT_MS);
  }

  async #wait(item: TranscriptItem & { kind: "wait" }, waitMs: number): Promise<string | undefined> {
    const deadline = Date.now() + waitMs;
    for (;;) {
      const value = await this.#read(item);
      if (shown(value) === item.value) return undefined;
      if (Date.now() > deadline)
        return `wait until ${item.path} of ${item.route} is ${item.value}: it is ${shown(value)}`;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  async #bootstrap(): Promise<string | undefined> {
    const answer = await fetch(`${this.#address}/v1/acl/bootstrap`, { method: "POST" });
    if (!answer.ok) return `bootstrap: ${await answer.text()}`;
    this.#env["NOMAD_TOKEN"] = ((await answer.json()) as { SecretID: string }).SecretID;
    return undefined;
  }

  async #capture({ name, command }: TranscriptItem & { kind: "capture" }): Promise<string | undefined> {
    const { stdout, stderr, exit } = await this.#bash(command);
    this.#env[name] = stdout.trim();
    return exit === 0 ? undefined : `let ${name}: ${stderr}`;
  }

  async #let(item: TranscriptItem & { kind: "let" }): Promise<string | undefined> {
    const value = await this.#read(item);
    if (value === undefined) return `let ${item.name}: ${item.route} has no ${item.path}`;
    this.#env[item.name] = shown(value);
    return undefined;
  }

  async #read({ path, route }: { readonly path: string; readonly route: string }): Promise<unknown> {
    const { select } = (await import(pathToFileURL(join(conformanceFolder("."), "replay.mjs")).href)) as {
      select: Select;
    };
    const answer = await fetch(this.#address + this.#substitute(route)).catch(() => undefined);
    const body = await answer?.json().catch(() => undefined);
    return body === undefined ? undefined : select(body, path);
  }

  #substitute(text: string): string {
    return text.replace(/\$\{?(\w+)\}?/g, (whole, name: string) => this.#env[name] ?? whole);
  }

  async #command(item: TranscriptItem & { kind: "command" }): Promise<string | undefined> {
    const { stdout, stderr, exit } = await this.#bash(item.command);
    const said = stderr
      .split("\n")
      .filter((line) => !line.startsWith("hint: "))
      .join("\n");
    const differences = [
      exit === item.exit ? undefined : `exit ${exit}, expected ${item.exit}: ${stderr.slice(0, 300)}`,
      this.#expectation.differs(item.stdout, withoutMissingFeatures(stdout) + endMark(item.stdout, stdout)),
      this.#expectation.differs(item.stderr, said),
    ].filter((difference) => difference !== undefined);
    const output = `${stdout}[stderr]\n${said}[exit ${exit}]`;
    if (differences.length === 0 || isOurs("cli", this.#name, item.command, output)) return undefined;
    if (this.#gaps.get(item.command)?.test(output)) this.#missed.push(item.command);
    return `$ ${item.command}\n${differences[0]}`;
  }

  #bash(command: string): Promise<{ stdout: string; stderr: string; exit: number }> {
    return new Promise((resolve) => {
      const options = { cwd: this.#work, env: this.#env, timeout: COMMAND_MS, maxBuffer: 16 * 1024 * 1024 };
      const child = execFile("bash", ["-c", command], options, (error, stdout, stderr) =>
        resolve({ stdout, stderr, exit: error ? Number(error.code ?? 1) : 0 }),
      );
      child.stdin?.end();
    });
  }
}

/**
 * Transcripts append " [no newline]" to output that lacks a final line break. Returns that mark if `expected` has it
 * and `output` lacks the line break too.
 */
function endMark(expected: string, output: string): string {
  const mark = " [no newline]";
  return expected.endsWith(mark) && !output.endsWith("\n") ? mark : "";
}
