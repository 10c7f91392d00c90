import type { EndpointName } from "#core/api";
import { ok, type Result } from "#core/base";
import type { Struct } from "#core/schema";
import type { Context } from "#cli/shell";

const PAGE_ROWS = 5000;

/** Passes each row of a list to `visit`. The list is read in pages, because a region may have a million allocations. */
export async function visitRows<T>(
  { api }: Context,
  endpoint: EndpointName,
  noun: Struct<T>,
  query: Readonly<Record<string, string | boolean>>,
  visit: (row: T) => void,
): Promise<Result<void>> {
  let next: string | undefined;
  do {
    const answer = await api.call(endpoint, { query: { ...query, per_page: PAGE_ROWS, next_token: next } });
    if (!answer.ok) return answer;
    const rows = api.rowsOf(answer.value, noun);
    if (!rows.ok) return rows;
    for (const row of rows.value) visit(row);
    next = answer.value.header("x-nomad-nexttoken");
  } while (next !== undefined);
  return ok(undefined);
}
