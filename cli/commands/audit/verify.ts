import { createHash } from "node:crypto";
import { createReadStream, existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { ChainVerifier, rotatedFiles } from "#core/audit";
import { failureOf } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

const EXIT_BROKEN = 2;
/** `audit verify` keeps at most this many characters of a line. No record is that long. */
const LINE_LENGTH_MAX = 1024 * 1024;

export const command: Command = {
  path: ["audit", "verify"],
  summary: "Check that an audit log has not been changed",
  usage: "[options] <path>",
  help: `Finds changed, removed and reordered lines in an audit log and its rotated files. It needs no agent.
The path names the current file, or a folder that contains audit.log.
The exit code is 0 if the chain is intact, ${EXIT_BROKEN} if it is broken, and 1 after any other error.`,
  usesApi: false,
  takesLateOptions: true,
  flags: [
    {
      name: "anchor",
      type: "text",
      value: "sequence:hash",
      help: "A record that an earlier check printed. Without it, a rewritten or truncated log cannot be detected.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <path>");
  const [, sequence, hash] = /^(\d+):([\da-f]{64})$/.exec(flags.text("anchor") ?? "") ?? [];
  if (flags.has("anchor") && hash === undefined) return failUsage(context, "-anchor must have the form SEQUENCE:HASH");
  const anchor = hash === undefined ? undefined : { sequence: Number(sequence), hash };
  const verifier = new ChainVerifier((text) => createHash("sha256").update(text).digest("hex"), anchor);
  try {
    await readLog(
      context,
      statSync(path, { throwIfNoEntry: false })?.isDirectory() ? join(path, "audit.log") : path,
      verifier,
    );
  } catch (error) {
    return fail(context, "Error reading the audit log: ", failureOf(error));
  }
  return report(context, verifier, anchor?.sequence);
}

async function readLog({ io }: Context, path: string, verifier: ChainVerifier): Promise<void> {
  const listRotated = (): string[] =>
    rotatedFiles(basename(path), readdirSync(dirname(path))).map(({ name }) => join(dirname(path), name));
  const rotated = listRotated();
  for (const file of rotated) {
    const rest = await readLines(file, verifier);
    if (rest !== "") verifier.take(rest, `the end of ${file}`);
  }
  if (rotated.length > 0 && !existsSync(path)) io.out(`${path} is missing, so only the rotated files were checked.\n`);
  else if ((await readLines(path, verifier)) !== "")
    io.out(`The last line of ${path} is unfinished and was not checked.\n`);
  if (listRotated().at(-1) !== rotated.at(-1)) throw new Error("it was rotated during the check; try again");
}

/** Passes the complete lines of a file to the verifier, and returns what follows the last newline. */
async function readLines(file: string, verifier: ChainVerifier): Promise<string> {
  let rest = "";
  let number = 0;
  for await (const chunk of createReadStream(file, "utf8") as AsyncIterable<string>) {
    const lines = (rest + chunk).split("\n");
    rest = (lines.pop() ?? "").slice(0, LINE_LENGTH_MAX);
    for (const line of lines) verifier.take(line, `${file}:${++number}`);
  }
  return rest;
}

function report({ io }: Context, verifier: ChainVerifier, anchored: number | undefined): number {
  const { problems, firstSequence, last, omitted } = verifier.finish();
  if (problems.length > 0) {
    io.out(`The chain is broken:\n${problems.map((problem) => `  ${problem}\n`).join("")}`);
    return EXIT_BROKEN;
  }
  io.out(`The chain of records ${firstSequence} to ${last.sequence} is intact.\n`);
  if (omitted > 0) io.out(`${omitted} events were only counted; see the records "lost" and "suppressed".\n`);
  const extent = anchored === undefined ? "Without an anchor" : `After record ${anchored}`;
  io.out(`${extent}, this check cannot find lines that were removed from the end or rewritten with new hashes.\n`);
  io.out(`Keep this on another machine for the next check: -anchor=${last.sequence}:${last.hash}\n`);
  return 0;
}
