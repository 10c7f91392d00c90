import { err, ok, type Result, utf8Encode } from "#core/base";
import type { Variable } from "#core/model";

const PATH_LENGTH_MAX = 128;
const ITEMS_BYTES_MAX = 64 * 1024;
const NAMESPACE = /^[a-zA-Z0-9-]{1,128}$/;
const RESERVED = /^nomad(\/|$)/;
const ALLOWED_IN_RESERVED = /^nomad\/((jobs|sentinel)(\/|$)|job-templates\/[^/]+$)/;

export function isVariablePath(path: string): boolean {
  return path.length <= PATH_LENGTH_MAX && /^[\w~/-]+$/.test(path);
}

export function checkVariable({ namespace, path, items }: Variable): Result<void> {
  if (!NAMESPACE.test(namespace))
    return refused(`invalid namespace ${JSON.stringify(namespace)}`, "name one namespace");
  if (!isVariablePath(path))
    return refused(
      `invalid path ${JSON.stringify(path)}`,
      `use at most ${PATH_LENGTH_MAX} letters, digits and the characters - _ ~ /`,
    );
  if (RESERVED.test(path) && !ALLOWED_IN_RESERVED.test(path))
    return refused(
      'only paths at "nomad/jobs" or "nomad/job-templates" and below are valid paths under the top-level "nomad" directory',
      "use nomad/jobs/JOB, nomad/job-templates/NAME, or a path outside nomad/",
    );
  if (isTooLarge(items ?? {}))
    return refused("variables are limited to 64KiB in total size", "divide the items between several variables");
  return ok(undefined);
}

function isTooLarge(items: NonNullable<Variable["items"]>): boolean {
  let text = "";
  for (const [name, value] of Object.entries(items)) text += name + value;
  // A UTF-16 unit takes at most three bytes in UTF-8, so most variables pass without being encoded.
  return text.length * 3 > ITEMS_BYTES_MAX && utf8Encode(text).length > ITEMS_BYTES_MAX;
}

/** Returns a `bad_request` failure with the prefix that Nomad's API puts before the reason. */
export function refused(reason: string, hint: string): Result<never> {
  return err("bad_request", `RPC Error:: 400,${reason}`, { hint });
}
