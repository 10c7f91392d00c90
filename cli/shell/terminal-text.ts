const ESCAPE = "\u001b";
/** Matches the beginning of every sequence except those that start with `ESC [`. The others can set the clipboard. */
const COMMAND_START = new RegExp(`${ESCAPE}(?!\\[)|[\\u0090\\u0098\\u009d-\\u009f]`, "g");

/** Disarms text from jobs that would give commands to the reader's terminal. Colours and cursor movements stay. */
export function forTerminal(text: string): string {
  return text.replace(COMMAND_START, "\ufffd");
}
