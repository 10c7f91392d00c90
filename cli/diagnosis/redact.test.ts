import { expect, test } from "vitest";
import { redactText } from "./redact.ts";

test.each([
  ["failed to download https://kim:planted@host/a.tgz: 404", "failed to download https://<redacted>@host/a.tgz: 404"],
  ['{"Message":"GET https://host/a?sig=planted\\" failed"}', '{"Message":"GET https://host/a?<redacted>\\" failed"}'],
  ["login with eyJhbGciOiJSUzI1NiJ9.planted.planted failed", "login with <redacted> failed"],
  [`hvs.${"planted".repeat(4)} has expired`, "<redacted> has expired"],
  ['db_password="planted" user=kim', 'db_password="<redacted>" user=kim'],
  ["the token known-secret was refused", "the token <redacted> was refused"],
])("redacts the secret in %s", (text, redacted) => {
  expect(redactText(text, ["known-secret"])).toBe(redacted);
});
