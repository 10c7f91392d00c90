import { expect, test } from "vitest";
import { parseSource, submoduleUrl } from "./source.ts";

test.each([
  [
    "https://u:p@example.com/a.zip//bin?sig=a%20b~&archive=zip",
    "http",
    "https://u:p@example.com/a.zip?sig=a%20b~",
    "bin",
  ],
  ["github.com/org/app", "git", "https://github.com/org/app.git", ""],
  ["github.com/org/app.git//docs?ref=v1", "git", "https://github.com/org/app.git", "docs"],
  ["git@example.com:org/app.git", "git", "ssh://git@example.com/org/app.git", ""],
  ["b.s3-eu-west-1.amazonaws.com/k", "s3", "https://b.s3-eu-west-1.amazonaws.com/k", ""],
  ["s3://b/k?aws_access_key_secret=x", "s3", "https://s3.amazonaws.com/b/k", ""],
  ["ssh://git@[2001:db8::1]:2222/~a/r?@[127.0.0.1]/x", "git", "ssh://git@[2001:db8::1]:2222/~a/r", ""],
  ["gs://b/k", "gcs", "https://www.googleapis.com/storage/v1/b/k", ""],
])("%s is understood", (written, kind, url, subfolder) => {
  expect(parseSource(written, {})).toMatchObject({
    value: { kind, url, subfolder, shown: expect.not.stringMatching(/[@?]/) },
  });
});

test.each([
  "/etc/passwd",
  "file:///etc",
  "git::file://host/x",
  "git::/srv/x",
  "git::ext::sh -c id",
  "git::--upload-pack=id",
  "git://127.0.0.1%2F@example.com/x",
  "git://example.com/@[127.0.0.1]/x",
  "git::ssh://192.0.2.1/r#@[127.0.0.1]:22/x",
  "git://192.0.2.1/r#%40%5B127.0.0.1]:22/x",
  "git@192.0.2.1:r#@[127.0.0.1]:22/x",
  "ssh://example.com#@127.0.0.1/x",
  "ssh://a,*/x",
  "git://other@example.com/x",
  "hg::http://a/b",
  "constructor::http://a",
  "http://[",
])("%s is refused (CVE-2022-30324, CVE-2024-3817)", (written) => expect(parseSource(written, {}).ok).toBe(false));

test.each([
  "http:example.com/r",
  "https:a@example.com/r",
  "git://a@example.com/r",
  "ssh://a/r?@[::1]/x",
  "ssh://a#@b/x",
])("the submodule %s is refused, because git would see another host", (address) =>
  expect(() => submoduleUrl(address)).toThrow("plain address"),
);

test.each([
  "git@example.com:org/r.git",
  "git@example.com:/r",
  "ssh://git@example.com:2222/r",
  "https://u:p@example.com/r",
])("the submodule %s is accepted", (address) => expect(submoduleUrl(address).hostname).toBe("example.com"));
