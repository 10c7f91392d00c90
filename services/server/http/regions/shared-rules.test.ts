import { expect, test } from "vitest";
import { type EndpointName, endpoints } from "#core/api";
import { StoredAclToken } from "#core/model";
import { empty } from "#core/schema";
import { Store } from "#core/store";
import { hashSecret } from "#server/tokens";
import type { Exchange } from "../forward.ts";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { consultAuthority } from "./shared-rules.ts";

const SHARED_PATH = /^\/v1\/(?:acl\/(?:policy|role|auth-method|binding-rule)|namespace|node\/pool|quota|admission)/;
const sharedWrites = (Object.keys(endpoints) as EndpointName[]).filter(
  (name) => endpoints[name].kind === "write" && SHARED_PATH.test(endpoints[name].path),
);

test.each(sharedWrites)("%s is left to the authority, so a local token cannot use it", async (endpoint) => {
  const store = new Store();
  store.tokens.put(
    empty(StoredAclToken, { accessorId: "local", secretHash: hashSecret("secret"), type: "management" }),
  );
  const ports = {
    region: "us",
    sharedRules: { authority: { authoritativeRegion: "eu" } },
    state: { store: () => store },
  } as unknown as HttpPorts;
  const request = { endpoint, namespace: "default" } as ApiRequest;
  expect(await consultAuthority(request, "secret", {} as Exchange, ports)).toHaveProperty("failure.code", "denied");
});
