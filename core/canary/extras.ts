import { err, ok, type Result } from "#core/base";
import { type CheckSource, checkTimeoutMs, type FurtherCheck, type Headers } from "./further.ts";
import { noticeKinds } from "./notices.ts";
import { isToken, type Tester } from "./testers.ts";
import type { Webhook } from "./webhook.ts";

/** The optional parts of a plan, beyond moving shares and measuring them. */
export interface CanaryExtras {
  /** Further checks. A step passes only when all of them have passed. */
  readonly checks: readonly FurtherCheck[];
  /** The steps that begin only after an approval, given by their shares in per cent. */
  readonly gates: readonly number[];
  readonly testers: readonly Tester[];
  /**
   * The share of requests, in per cent, that is also copied to the new version, until that version gets all requests
   * anyway.
   */
  readonly mirrorPercent: number | undefined;
  readonly webhooks: readonly Webhook[];
}

export const noExtras: CanaryExtras = {
  checks: [],
  gates: [],
  testers: [],
  mirrorPercent: undefined,
  webhooks: [],
};

/** The extras together with the parts of the plan that limit them. */
interface Extended extends CanaryExtras {
  readonly steps: readonly number[];
  readonly intervalMs: number;
}

const CHECKS_MAX = 20;
const WEBHOOKS_MAX = 10;
const TESTERS_MAX = 10;
const HEADERS_MAX = 20;
const ARGUMENTS_MAX = 64;
const QUERY_MAX = 8_192;
const INTERVAL_MIN_MS = 1_000;
const DURATION_MAX_MS = 7 * 24 * 3_600_000;
const FAILED_CHECKS_MAX = 1_000;
const WEBHOOK_TIMEOUT_MAX_MS = 60_000;
const RETRIES_MAX = 10;

/** Refuses gates, mirroring, testers, further checks and webhooks that could not work. */
export function checkExtras(plan: Extended): Result<void> {
  const wrong =
    gateMistake(plan) ?? mirrorMistake(plan) ?? testersMistake(plan) ?? checksMistake(plan) ?? hooksMistake(plan);
  return wrong === undefined ? ok(undefined) : err("invalid", wrong);
}

function gateMistake({ gates, steps }: Extended): string | undefined {
  const unknown = gates.find((percent) => !steps.includes(percent));
  return unknown === undefined ? undefined : `-gate: ${unknown} is not one of the steps ${steps.join(", ")}`;
}

function mirrorMistake({ mirrorPercent: percent }: Extended): string | undefined {
  const isShare = percent === undefined || (percent >= 0.01 && percent <= 100);
  return isShare ? undefined : "-mirror: must be between 0.01 and 100 per cent";
}

function testersMistake({ testers }: Extended): string | undefined {
  if (testers.length > TESTERS_MAX) return `-testers: there may be at most ${TESTERS_MAX}`;
  const wrong = testers.find(
    ({ name, value }: Tester) => !isToken(name) || (value !== undefined && !isText(value, 256)),
  );
  return (
    wrong &&
    `-testers: ${JSON.stringify(wrong.name)} cannot be the name of a ${wrong.kind}, or its value is not printable ASCII text`
  );
}

function checksMistake({ checks, intervalMs }: Extended): string | undefined {
  if (checks.length > CHECKS_MAX) return `there may be at most ${CHECKS_MAX} checks`;
  for (const [at, check] of checks.entries()) {
    if (checks.findIndex(({ name }) => name === check.name) !== at)
      return `check "${check.name}": two checks have this name`;
    const wrong = checkMistake(check, intervalMs) ?? sourceMistake(check.source);
    if (wrong !== undefined) return `check ${JSON.stringify(check.name)}: ${wrong}`;
  }
  return undefined;
}

function checkMistake(check: FurtherCheck, usualMs: number): string | undefined {
  const { name, failedChecks } = check;
  const everyMs = check.intervalMs ?? usualMs;
  const timeoutMs = checkTimeoutMs(check, usualMs);
  if (!/^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/.test(name))
    return "the name may contain only letters, digits, dots, dashes and underscores";
  if (everyMs < INTERVAL_MIN_MS || everyMs > DURATION_MAX_MS) return "interval must be between 1s and 168h";
  if (timeoutMs <= 0 || timeoutMs > everyMs)
    return "timeout must be longer than 0s, and at most as long as the interval";
  const isCount = Number.isInteger(failedChecks) && failedChecks >= 0 && failedChecks <= FAILED_CHECKS_MAX;
  return isCount ? undefined : `failed_checks must be between 0 and ${FAILED_CHECKS_MAX}`;
}

function sourceMistake(source: CheckSource): string | undefined {
  switch (source.kind) {
    case "prometheus":
      if (!isUrl(source.address)) return "address must be a URL such as http://127.0.0.1:9090";
      if (source.query.trim() === "" || source.query.length > QUERY_MAX)
        return `query must have 1 to ${QUERY_MAX} characters`;
      if (source.above === undefined && source.below === undefined) return "set above, below, or both";
      return headersMistake(source);
    case "web":
      if (!isUrl(source.url)) return "url must be a URL such as http://127.0.0.1:8080/health, without a password";
      if (!Number.isInteger(source.status) || source.status < 100 || source.status > 599)
        return "status must be between 100 and 599";
      return headersMistake(source);
    case "command": {
      const { args } = source;
      const isWhole = args.length >= 1 && args.length <= ARGUMENTS_MAX && args[0] !== "";
      return isWhole && args.every((word) => !word.includes("\0"))
        ? undefined
        : "args must contain a program and its arguments";
    }
  }
}

function hooksMistake({ webhooks }: Extended): string | undefined {
  if (webhooks.length > WEBHOOKS_MAX) return `there may be at most ${WEBHOOKS_MAX} webhooks`;
  for (const [at, hook] of webhooks.entries()) {
    const wrong = hookMistake(hook);
    // The URL may be a secret, so the message names the webhook by its position.
    if (wrong !== undefined) return `webhook ${at + 1}: ${wrong}`;
  }
  return undefined;
}

function hookMistake(hook: Webhook): string | undefined {
  if (!isUrl(hook.url) && !isReference(hook.url))
    return "the URL must be env:NAME, file:PATH, or an http or https URL without a password";
  const unknown = hook.events.find((kind) => !noticeKinds.includes(kind));
  if (unknown !== undefined) return `events: ${JSON.stringify(unknown)} is not one of ${noticeKinds.join(", ")}`;
  if (hook.timeoutMs <= 0 || hook.timeoutMs > WEBHOOK_TIMEOUT_MAX_MS)
    return "timeout must be longer than 0s, and at most 60s";
  const isCount = Number.isInteger(hook.retries) && hook.retries >= 0 && hook.retries <= RETRIES_MAX;
  return isCount ? headersMistake(hook) : `retries must be between 0 and ${RETRIES_MAX}`;
}

function headersMistake({ headers, secretHeaders }: Headers): string | undefined {
  const names = [...Object.keys(headers), ...Object.keys(secretHeaders)];
  if (names.length > HEADERS_MAX) return `there may be at most ${HEADERS_MAX} headers`;
  const invalid = names.find((name) => !isToken(name));
  if (invalid !== undefined) return `headers: ${JSON.stringify(invalid)} cannot be the name of a header`;
  if (!Object.values(headers).every((value) => isText(value, 4_096)))
    return "headers: the values must be printable ASCII text";
  const isKept = Object.values(secretHeaders).every(isReference);
  return isKept ? undefined : 'secret_headers: the values must say where the secret is: "env:NAME" or "file:PATH"';
}

/** Whether a string says where a secret is found (`env:NAME` or `file:PATH`), instead of being the secret itself. */
export function isReference(text: string): boolean {
  return /^(?:env:[A-Za-z_][A-Za-z0-9_]*|file:\/?[^\s].*)$/.test(text);
}

function isUrl(text: string): boolean {
  return /^https?:\/\/[^\s/@?#]+(?:[/?#]\S*)?$/.test(text);
}

function isText(text: string, lengthMax: number): boolean {
  return text.length <= lengthMax && /^[\x20-\x7e]*$/.test(text);
}
