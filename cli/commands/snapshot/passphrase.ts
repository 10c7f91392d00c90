import { Writable } from "node:stream";
import { err, ok, type Result } from "#core/base";
import { type Context, type Flag, readInput } from "#cli/shell";

const VARIABLE = "DROVER_BACKUP_PASSPHRASE";
const LENGTH_MIN = 12;

export const passphraseFlag: Flag = {
  name: "passphrase-file",
  type: "text",
  value: "path",
  help: `The file with the passphrase, or - for the standard input. Without it, the passphrase comes from\n${VARIABLE} or from the terminal.`,
};

/** No option takes the passphrase itself, because other users of a machine can read command lines. */
export async function readPassphrase(context: Context): Promise<Result<string>> {
  return (await givenPassphrase(context)) ?? ask(context, "Passphrase: ");
}

export async function readNewPassphrase(context: Context): Promise<Result<string>> {
  const passphrase = (await givenPassphrase(context)) ?? (await askTwice(context));
  if (!passphrase.ok || passphrase.value.length >= LENGTH_MIN) return passphrase;
  return err("invalid", `the passphrase has fewer than ${LENGTH_MIN} characters`, {
    hint: "it protects all secrets of the region; `openssl rand -base64 32` creates a good one",
  });
}

async function givenPassphrase(context: Context): Promise<Result<string> | undefined> {
  const [path, variable] = [context.flags.text(passphraseFlag.name), context.env[VARIABLE]];
  if (path === undefined) return variable ? ok(variable) : undefined;
  const content = await readInput(context, path);
  return content.ok ? ok(content.value.replace(/\r?\n$/, "")) : content;
}

async function askTwice(context: Context): Promise<Result<string>> {
  const first = await ask(context, "Passphrase: ");
  const second = first.ok ? await ask(context, "Repeat the passphrase: ") : first;
  if (!first.ok || !second.ok || first.value === second.value) return second;
  return err("invalid", "the two passphrases differ", { hint: "run the command again" });
}

async function ask({ io, signal }: Context, question: string): Promise<Result<string>> {
  if (!process.stdin.isTTY)
    return err("invalid", "no passphrase was given", { hint: `use -passphrase-file, or set ${VARIABLE}` });
  const { createInterface } = await import("node:readline");
  // In terminal mode, readline echoes the input itself, so discarding its output hides the passphrase.
  const output = new Writable({ write: (_bytes, _encoding, done) => done() });
  const prompt = createInterface({ input: process.stdin, output, terminal: true, signal });
  io.err(question);
  try {
    for await (const line of prompt) return ok(line);
    return err("cancelled", "no passphrase was entered");
  } finally {
    prompt.close();
    io.err("\n");
  }
}
