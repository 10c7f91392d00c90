import { expect, test } from "vitest";
import { ParameterizedJobConfig } from "#core/model";
import { empty } from "#core/schema";
import { regionBook, sampleJob } from "#test/models";
import { dispatch, type StatePorts } from "./launch.ts";

test.each(["a b", "/../../x", "a/./b"])(
  "the prefix %j cannot become part of the id of a dispatched job",
  async (idPrefix) => {
    const { store } = regionBook([], [sampleJob({ type: "batch", parameterizedJob: empty(ParameterizedJobConfig) })]);
    const request = {
      namespace: "default",
      jobId: "web",
      payload: null,
      meta: null,
      priority: 0,
      idempotencyToken: "",
    };
    const refused = await dispatch({ store: () => store } as StatePorts, { ...request, idPrefix }, 100);
    expect(refused).toMatchObject({ failure: { field: "IdPrefixTemplate" } });
  },
);
