import { type ApiClient, failureOfResponse } from "#core/api";
import { ok, type Result } from "#core/base";
import type { Context } from "./context.ts";

/** Returns the JSON of autopilot's report. If the region is unhealthy, the status is 429, but the body still holds the report. */
export async function readAutopilotHealth({ send }: Context, api: ApiClient): Promise<Result<string>> {
  const answer = await send("GET", api.pathOf("autopilot.health", {}), undefined);
  if (!answer.ok) return answer;
  const { status, body } = answer.value;
  const isReport = [200, 429].includes(status) && body.startsWith("{");
  return isReport ? ok(body) : { ok: false, failure: failureOfResponse(answer.value) };
}
