import { expect, test } from "vitest";
import { addressFrom } from "#integrations/consul";
import { consulVariables, withSettingName } from "./consul-settings.ts";

test("a missing token file is reported with the setting or the environment variable that the user has set", () => {
  const block = { token_file: "/missing/token" };
  const address = addressFrom({}, consulVariables("other", block));
  const messages = address.ok ? [] : [block, {}].map((each) => withSettingName(address.failure, each).message);
  expect(messages).toEqual([
    expect.stringMatching(/^consul\.token_file: ENOENT/),
    expect.stringMatching(/^CONSUL_HTTP_TOKEN_FILE: ENOENT/),
  ]);
});
