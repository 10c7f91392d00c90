import { expect, test } from "vitest";
import { uncheckedCaller } from "#core/acl";
import { orThrow } from "#core/base";
import { Job } from "#core/model";
import { jsonReader } from "#core/wire";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { nameSent } from "./sent-job.ts";

test.each([
  { id: "decoy", ID: "web" },
  { ID: "web", id: null },
  { ID: "web", multiregion: null, Multiregion: { Regions: [{ Name: "us" }] } },
])("if a job repeats a field, nameSent uses the same value as the decoder: %j", (job) => {
  const { id, multiregion } = orThrow(jsonReader(Job, "draft")(job));
  const request = { auditDetails: {}, caller: uncheckedCaller } as ApiRequest;
  const named = nameSent({ job, namespace: "" }, request, { region: "eu" } as HttpPorts, undefined);
  expect(orThrow(named)).toMatchObject({ id, isMultiregion: multiregion !== null });
  expect(request.auditDetails).toEqual({ job: id });
});
