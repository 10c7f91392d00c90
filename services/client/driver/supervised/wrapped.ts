import type { ExecContext } from "./host.ts";

type Env = ExecContext["env"];
type Settings = Pick<ExecContext, "env" | "workDirectory">;

const WRAPPED_VARIABLE = /^_DROVER_\d+$/;
const WORK_DIRECTORY = "_DROVER_WORK_DIRECTORY";

/**
 * Hides a task's environment and working directory from the programs that run before the user is changed. These run as
 * root, so they must not see variables of the job, such as LD_PRELOAD, nor enter a folder that the user cannot reach.
 * The values pass through them under harmless names, and `words` applies them afterwards. They are not passed as
 * arguments, which every user can read. Variables whose names a shell does not accept are dropped.
 */
export function wrap({ env, workDirectory }: Settings): { readonly env: Env; readonly words: readonly string[] } {
  const variables = Object.entries(env).filter(([name]) => /^[A-Za-z_]\w*$/.test(name));
  const wrapped = variables.map(([name, value], index): [string, string] => [`_DROVER_${index}`, `${name}=${value}`]);
  const steps = wrapped.map(([name]) => `command export "$${name}"; unset ${name}; `);
  if (workDirectory) {
    wrapped.push([WORK_DIRECTORY, workDirectory]);
    steps.unshift(`cd -- "$${WORK_DIRECTORY}" || exit 126; unset ${WORK_DIRECTORY} OLDPWD; `);
  }
  return { env: Object.fromEntries(wrapped), words: ["/bin/sh", "-c", `${steps.join("")}exec "$@"`, "sh"] };
}

/** Reads the `NAME=value` pairs of the shell around a task, whether `wrap` has produced them or not. */
export function unwrap(variables: readonly string[]): Settings {
  const pairs = variables
    .map(nameAndValue)
    .map((pair) => (WRAPPED_VARIABLE.test(pair[0]) ? nameAndValue(pair[1]) : pair));
  const { [WORK_DIRECTORY]: workDirectory, ...env } = Object.fromEntries(pairs);
  return { env, workDirectory };
}

function nameAndValue(variable: string): [string, string] {
  const at = variable.indexOf("=");
  return [variable.slice(0, at), variable.slice(at + 1)];
}
