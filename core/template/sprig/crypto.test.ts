import * as platform from "node:crypto";
import { expect, test } from "vitest";
import { cryptographyOf } from "../certificates/platform.ts";
import { emptySnapshot } from "../data/snapshot.ts";
import { functionNames, functionTable } from "../dialects/function-table.ts";
import { Program } from "../evaluation/program.ts";
import { noHost } from "../rendering/render-answer.ts";
import { defaultLimits } from "../session/limits.ts";
import { Session } from "../session/session.ts";
import { defaultDelimiters } from "../syntax/lexer.ts";
import { parseTree } from "../syntax/parser.ts";

function rendered(text: string): string {
  const session = new Session({
    snapshot: emptySnapshot,
    host: { ...noHost, cryptography: cryptographyOf(platform) },
    limits: defaultLimits,
    failsOnMissingKey: false,
    denied: () => false,
  });
  return new Program(parseTree(text, defaultDelimiters, functionNames), functionTable).run(session, undefined);
}

test("decryptAES reads the example in Sprig's documentation", () => {
  const sealed = "30tEfhuJSVRhpG97XCuWgz2okj7L8vQ1s6V9zVUPeDQ=";
  expect(rendered(`{{ sprig_decryptAES "secretkey" "${sealed}" }}`)).toBe("plaintext");
});

test("encryptAES uses the first 32 bytes of a password", () => {
  const key = "é".repeat(16);
  expect(rendered(`{{ sprig_encryptAES "${key}more" "text" | sprig_decryptAES "${key}" }}`)).toBe("text");
});
