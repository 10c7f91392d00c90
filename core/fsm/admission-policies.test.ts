import { expect, test } from "vitest";
import { AdmissionPolicy } from "#core/model";
import { empty } from "#core/schema";
import { logBook } from "#test/models";

test.each([
  [100, 10],
  [8, 16 * 1024],
])("a region holds at most %i admission policies of %i characters, and replacing one still works", (count, length) => {
  const book = logBook();
  const put = (name: string, letter: string) =>
    book.apply({
      name: "admissionPolicyPut",
      payload: empty(AdmissionPolicy, { name, policy: letter.repeat(length) }),
    });
  for (let at = 0; at <= count; at += 1) put(`p${at}`, "a");
  put("p0", "b");
  expect(book.store.admissionPolicies.rows.size).toBe(count);
  expect(book.store.admissionPolicies.rows.get("p0")).toMatchObject({ createIndex: 1, policy: "b".repeat(length) });
});
