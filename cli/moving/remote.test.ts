import { expect, test } from "vitest";
import { ApiClient } from "#core/api";
import { ok } from "#core/base";
import { NodePool } from "#core/model";
import { Remote } from "./remote.ts";

test("gives up on a list whose pages never end", async () => {
  let page = 0;
  const api = new ApiClient({ send: async () => ok({ status: 200, body: "[]", header: () => String(++page) }) });
  await expect(new Remote(api, "", (read) => read()).list("pools.list", NodePool)).rejects.toThrow(
    "more than 1000 pages",
  );
});
