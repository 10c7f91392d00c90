import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { addressFrom } from "./address.ts";

test("a token flag wins over -token-file, which wins over the environment", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-token-"));
  const tokenFile = join(folder, "token");
  writeFileSync(tokenFile, "from-file\n");
  const tokenOf = (...given: Parameters<typeof addressFrom>): string | undefined => {
    const address = addressFrom(...given);
    return address.ok ? address.value.token?.reveal("authenticate") : address.failure.message;
  };
  expect(tokenOf({ tokenFile }, { CONSUL_HTTP_TOKEN: "from-environment" })).toBe("from-file");
  expect(tokenOf({}, { CONSUL_HTTP_TOKEN_FILE: tokenFile })).toBe("from-file");
  expect(tokenOf({ token: "given", tokenFile }, {})).toBe("given");
  rmSync(folder, { recursive: true });
  expect(tokenOf({ tokenFile }, {})).toMatch(/^-token-file: ENOENT/);
});
