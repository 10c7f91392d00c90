import { err, ok, type Result } from "#core/base";

/** Asks for `count` instances of a service. The same key always gets the same ones, as long as they exist. */
export interface Choice {
  readonly count: number;
  readonly key: string;
}

/** Reads a choice in the form `2|key`. */
export function parseChoice(text: string): Result<Choice> {
  const parts = /^(\d{1,9})\|(.*)$/s.exec(text);
  if (parts) return ok({ count: Number(parts[1]), key: parts[2] as string });
  const message = "failed to choose services: Parameter for choose must be in form '<number>|<key>'";
  return err("bad_request", message, { field: "choose" });
}
