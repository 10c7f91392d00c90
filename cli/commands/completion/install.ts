import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { shellWord } from "#core/base";
import type { Context } from "#cli/shell";

export const shells = ["bash", "zsh", "fish"] as const;
export type Shell = (typeof shells)[number];

const MARK = "# completion of";

/** Returns the line that makes a shell call this program for completions, with the command line in `COMP_LINE`. */
export function completionLine(shell: Shell, program: string): string {
  const path = shellWord(resolve(process.argv[1] ?? program));
  const bash = `complete -o default -C ${shellWord(path)} ${program}`;
  const lines = {
    bash,
    zsh: `(( $+functions[compdef] )) || { autoload -U compinit && compinit }; autoload -U +X bashcompinit && bashcompinit; ${bash}`,
    fish: `function __complete_${program}; set -l words (COMP_LINE=(commandline -cp) ${path}); and set -q words[1]; and printf '%s\\n' $words; or __fish_complete_path (commandline -ct); end; complete -f -c ${program} -a '(__complete_${program})'`,
  };
  return `${lines[shell]} ${MARK} ${program}`;
}

/** Returns the shells that the user has set up. */
export function usedShells(context: Context): Shell[] {
  const isUsed = (shell: Shell): boolean => {
    const file = fileOf(shell, context);
    return context.env["SHELL"]?.endsWith(`/${shell}`) || existsSync(shell === "fish" ? dirname(dirname(file)) : file);
  };
  return shells.filter(isUsed);
}

/** Adds the completion line to a shell's configuration file, or removes it. Returns the path of the file. */
export function setInstalled(shell: Shell, context: Context, isWanted: boolean): string {
  const { program } = context;
  const file = fileOf(shell, context);
  const text = existsSync(file) ? readFileSync(file, "utf8") : "";
  const others = text.replace(new RegExp(`^.* ${MARK} ${program}$\\n?`, "gm"), "");
  const changed = isWanted ? `${others.replace(/[^\n]$/, "$&\n")}${completionLine(shell, program)}\n` : others;
  if (changed === text) return file;
  mkdirSync(dirname(file), { recursive: true });
  if (shell === "fish" && changed === "") rmSync(file);
  else writeFileSync(file, changed);
  return file;
}

function fileOf(shell: Shell, { env, program }: Context): string {
  if (shell === "bash") return join(homedir(), ".bashrc");
  if (shell === "zsh") return join(env["ZDOTDIR"] || homedir(), ".zshrc");
  return join(env["XDG_CONFIG_HOME"] || join(homedir(), ".config"), "fish", "completions", `${program}.fish`);
}
