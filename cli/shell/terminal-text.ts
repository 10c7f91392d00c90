const ESCAPE = "\u001b";
/** Matches the beginnings of the sequences that set a terminal's clipboard or title, or send commands to it. */
const COMMAND_START = new RegExp(`${ESCAPE}(?=[\\]PX^_])|[\\u0090\\u0098\\u009d-\\u009f]`, "g");

/** Disarms text from jobs that would give commands to the reader's terminal. Colours and cursor movements stay. */
export function forTerminal(text: string): string {
  return text.replace(COMMAND_START, "\ufffd");
}
