import { expect, test } from "vitest";
import { forTerminal } from "./terminal-text.ts";

test("text from a job cannot write to the clipboard of a terminal, but colours stay", () => {
  expect(forTerminal("\u001b[32muser\u001b[0m \u001b\r]52;c;cm0=\u0007 \u009d52;c")).toBe(
    "\u001b[32muser\u001b[0m \ufffd\r]52;c;cm0=\u0007 \ufffd52;c",
  );
});
