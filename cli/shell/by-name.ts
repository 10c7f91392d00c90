import { err, ok, type Result } from "#core/base";
import { columns } from "#cli/render";

interface Named {
  readonly name: string;
  readonly description: string;
}

/** Chooses among `rows`, whose names all begin with `prefix`. It returns the only row, or else the exact match. */
export function chooseByName<T extends Named>(kind: string, prefix: string, rows: readonly T[]): Result<T> {
  const chosen = rows.length === 1 ? rows[0] : rows.find(({ name }) => name === prefix);
  if (chosen) return ok(chosen);
  const noun = kind.toLowerCase();
  if (rows.length > 1) return err("invalid", `Prefix matched multiple ${noun}s\n\n${nameTable(rows)}`);
  return err("not_found", `${kind} ${JSON.stringify(prefix)} matched no ${noun}s`, {
    hint: `\`drover ${noun} list\` lists those that you may see`,
  });
}

export function nameTable(rows: readonly Named[]): string {
  return columns([["Name", "Description"], ...rows.map(({ name, description }) => [name, description])]);
}
