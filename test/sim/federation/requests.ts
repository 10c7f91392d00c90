/** The job requests of simulated users. They go through the real handlers, which decide whether a rollout is needed. */
import type { ServerPart } from "#cli/agent";
import { uncheckedCaller } from "#core/acl";
import { err, ok, utf8Encode } from "#core/base";
import { jobWrites } from "#server/http";
import type { Handler } from "../region/requests.ts";
import type { ServerProcess } from "../region/server.ts";

type HttpHandler = (typeof jobWrites)["jobs.register"];

export function partsOf(server: ServerProcess): Pick<ServerPart, "rollouts" | "regionalJobs" | "sharedRules"> {
  return server.amongRegions as NonNullable<ServerProcess["amongRegions"]>;
}

export function registration(job: object): Handler {
  return call(jobWrites["jobs.register"], JSON.stringify({ Job: job }), "", {});
}

export function deregistration(id: string, flags: Readonly<Record<"global" | "purge", boolean>>): Handler {
  return call(jobWrites["job.deregister"], "", id, flags);
}

/** Wraps an HTTP handler. The result is the id of the rollout, which is empty for a change in one region. */
function call(handler: HttpHandler, body: string, id: string, flags: Readonly<Record<string, boolean>>): Handler {
  const query = (name: string): string | undefined => flags[name]?.toString();
  const request = {
    body,
    bodyBytes: utf8Encode(body),
    params: { id },
    query,
    namespace: "default",
    caller: uncheckedCaller,
  };
  return async (leader) => {
    const state = { store: () => leader.consensus.store };
    const ports = { ...partsOf(leader), jobs: leader.services.jobs, region: leader.federation.regions.own, state };
    const reply = await handler(...([request, ports] as unknown as Parameters<HttpHandler>));
    if (reply.kind !== "json") return err("invalid", reply.kind === "text" ? reply.text : reply.kind);
    return ok((JSON.parse(reply.json) as { RolloutID?: string }).RolloutID ?? "");
  };
}
