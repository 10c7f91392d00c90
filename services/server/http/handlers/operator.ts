import { err, ok, type Result } from "#core/base";
import { defaultSchedulerConfiguration, SchedulerConfiguration, SchedulerConfigurationResponse } from "#core/model";
import { watchKey } from "#core/store";
import { encodeJson, encodeValue } from "#core/wire";
import { answer } from "../read.ts";
import { failed, json, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const ALGORITHMS = ["binpack", "spread"];

const read: Handler = (request, ports) =>
  answer(
    {
      watch: [watchKey.table("scheduler_config")],
      find: (store) => {
        const schedulerConfig = store.schedulerConfiguration ?? defaultSchedulerConfiguration();
        const { knownLeader, lastContactMs } = ports.state.contact();
        const index = schedulerConfig.modifyIndex;
        const lastContactNs = lastContactMs * 1_000_000;
        const body = { schedulerConfig, index, lastContactNs, knownLeader, nextToken: "" };
        return ok({ index, json: encodeJson(SchedulerConfigurationResponse, body) });
      },
    },
    request,
    ports,
  );

const write: Handler = async (request, ports) => {
  const sent = readConfiguration(request);
  if (!sent.ok) return failed(sent.failure);
  const cas = request.query("cas") ?? "";
  if (!/^\d{0,15}$/.test(cas)) {
    const reason = `strconv.ParseUint: parsing ${JSON.stringify(cas)}: invalid syntax`;
    return failed(err("bad_request", `Error parsing cas value: ${reason}`, { field: "cas" }).failure);
  }
  const payload = { configuration: sent.value, enforceIndex: cas !== "", checkIndex: Number(cas) };
  const written = await ports.jobs.configureScheduler(payload);
  if (!written.ok && written.failure.code !== "conflict") return failed(written.failure);
  const index = written.ok ? written.value.index : ports.state.store().lastIndex;
  return json(encodeValue({ Updated: written.ok, Index: index }), writeHeaders(index));
};

function readConfiguration({ body }: ApiRequest): Result<SchedulerConfiguration> {
  const sent = decodeBody(SchedulerConfiguration, body);
  if (!sent.ok) {
    const { message, ...place } = sent.failure;
    return err("bad_request", `Error parsing scheduler config: ${message}`, place);
  }
  const schedulerAlgorithm = sent.value.schedulerAlgorithm || "binpack";
  if (ALGORITHMS.includes(schedulerAlgorithm)) return ok({ ...sent.value, schedulerAlgorithm });
  return err("bad_request", `invalid scheduler algorithm: ${schedulerAlgorithm}`, {
    field: "SchedulerAlgorithm",
    hint: `choose ${ALGORITHMS.join(" or ")}`,
  });
}

export const operatorHandlers = {
  "operator.scheduler.read": read,
  "operator.scheduler.write": write,
  "operator.license.read": () => ({ kind: "empty", status: 204 }),
  "operator.license.write": () =>
    failed(err("not_built", "Nomad Enterprise only endpoint", { hint: "Drover needs no licence key" }).failure),
} satisfies Partial<Handlers>;
