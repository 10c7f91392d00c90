import { err, ok, type Result } from "#core/base";

/** Reads the value of `-check-index`. The result is undefined if the option was not given. */
export function parseCheckIndex(text: string | undefined): Result<number | undefined> {
  if (text === undefined || text === "") return ok(undefined);
  if (/^\d+$/.test(text)) return ok(Number(text));
  const value = JSON.stringify(text);
  return err(
    "invalid",
    `Error parsing check-index value ${value}: strconv.ParseUint: parsing ${value}: invalid syntax`,
  );
}

/** The modify index of a job, or the token that stands for its indexes in several regions. */
export type CheckIndex = number | string;

/** Returns the token for the modify indexes of a job in its regions, such as `eu=12,us=40`. */
export function checkTokenOf(indexes: readonly (readonly [region: string, index: number])[]): string {
  return indexes.map(([region, index]) => `${region}=${index}`).join(",");
}

/** Works like `parseCheckIndex`, but also accepts a multi-region token such as `eu=12,us=40`. */
export function parseCheckToken(text: string | undefined): Result<CheckIndex | undefined> {
  return text?.split(",").every((pair) => /^[^=]+=\d+$/.test(pair)) ? ok(text) : parseCheckIndex(text);
}
