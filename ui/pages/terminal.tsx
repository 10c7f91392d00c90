import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import { useEffect, useRef, useState } from "preact/hooks";
import { type Failure, failure, fromBase64, toBase64, utf8Encode } from "#core/base";
import type { Allocation } from "#core/model";
import { Checkbox, Copyable, Select } from "../design/controls.tsx";
import { Empty, Panel } from "../design/layout.tsx";
import { webSocketUrl } from "../link/channel.ts";
import { FailureNotice } from "../parts/loaded.tsx";
import { commandLine } from "../state/action.ts";
import { metaOf, useApp, useParameter, useRegion } from "../state/app.ts";

/** Pasted text is sent in parts of this size, because the agent limits the size of a message. */
const INPUT_BYTES_MAX = 32 * 1024;

/** A message from the agent. docs/access.md describes the protocol. */
interface Output {
  readonly stdout?: { readonly data: string };
  readonly stderr?: { readonly data: string };
  readonly result?: { readonly exit_code: number };
  readonly error?: { readonly message: string; readonly hint?: string };
}

interface Visit {
  readonly path: string;
  readonly token: string;
  readonly isForScreenReader: boolean;
}

const INVITATION = (
  <Empty
    icon="play"
    title="Run a command inside the task."
    advice="It has the files and the environment of the task, and ends when you leave this page."
  />
);

/** A link never starts a command, so the terminal opens only when the user asks for it. */
export function TerminalPanel({ allocation: { id, namespace, taskStates } }: { readonly allocation: Allocation }) {
  const [{ session, homeRegion }, region, [named, setTask]] = [useApp(), useRegion(), useParameter("task")];
  const [[program, setProgram], [isForScreenReader, setForScreenReader]] = [useState("/bin/sh"), useState(false)];
  const [[visit, setVisit], [reason, setReason], frame] = [
    useState<Visit>(),
    useState<Failure>(),
    useRef<HTMLDivElement>(null),
  ];
  useEffect(() => (visit && frame.current ? connect(frame.current, visit, setReason) : undefined), [visit]);
  const tasks = Object.entries(taskStates ?? {}).flatMap(([name, { state }]) => (state === "running" ? name : []));
  const [task = "", command] = [tasks.includes(named) ? named : tasks[0], program.split(" ").filter(Boolean)];
  const open = (event: Event): void => {
    event.preventDefault();
    const query = { region, task, tty: true, ws_handshake: true, command: JSON.stringify(command) };
    setReason(undefined);
    setVisit({
      path: session.reads.pathOf("allocation.exec", { params: { id }, query }),
      token: session.secret.value,
      isForScreenReader,
    });
  };
  const tools = task && (
    <form class="row" onSubmit={open}>
      <Checkbox label="For a screen reader" value={isForScreenReader} change={setForScreenReader} />
      <Select label="Task" value={task} change={setTask} options={tasks.map((name) => [name, name])} />
      <input
        class="input mono"
        aria-label="Command"
        required
        value={program}
        onInput={(event) => setProgram(event.currentTarget.value)}
      />
      <button type="submit" class="button primary">
        {visit ? "Open again" : "Open"}
      </button>
    </form>
  );
  return (
    <>
      <FailureNotice failure={reason} />
      <Panel
        title="Terminal"
        note={
          visit && (
            <span class="muted small">
              <kbd>Shift Tab</kbd> leaves it
            </span>
          )
        }
        tools={tools}
      >
        {visit && (
          <div class="terminal-frame">
            <div ref={frame} />
          </div>
        )}
        {!visit && task && INVITATION}
        {!visit && !task && <Empty title="No task is running." advice="A terminal needs a running task." />}
      </Panel>
      {task && (
        <Copyable
          label="the command"
          text={commandLine(["alloc exec", [`-task=${task}`], id, ...command], { region, namespace }, homeRegion)}
        />
      )}
    </>
  );
}

/** Shows a terminal in `frame` and connects it to a command. Returns the function that ends both. */
function connect(
  frame: HTMLElement,
  { path, token, isForScreenReader }: Visit,
  fail: (reason: Failure) => void,
): () => void {
  const terminal = new Terminal({
    screenReaderMode: isForScreenReader,
    fontFamily: getComputedStyle(frame).getPropertyValue("--mono"),
    fontSize: 13,
    theme: { background: "#0f1218", foreground: "#e4e8ef" },
  });
  const [fit, socket, ended] = [new FitAddon(), new WebSocket(webSocketUrl(path)), new AbortController()];
  const send = (message: object): void =>
    void (socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(message)));
  const sendSize = (): void => send({ tty_size: { height: terminal.rows, width: terminal.cols } });
  terminal.loadAddon(fit);
  terminal.attachCustomKeyEventHandler(({ key, shiftKey }) => !(key === "Tab" && shiftKey));
  withStyleNonce(() => terminal.open(frame));
  terminal.onResize(sendSize);
  terminal.onData((text) => {
    const bytes = utf8Encode(text);
    for (let at = 0; at < bytes.length; at += INPUT_BYTES_MAX)
      send({ stdin: { data: toBase64(bytes.subarray(at, at + INPUT_BYTES_MAX)) } });
  });
  const begin = (): void => {
    send({ version: 1, auth_token: token });
    sendSize();
    terminal.focus();
  };
  const receive = ({ data }: MessageEvent<string>): void => {
    const { stdout, stderr, result, error } = JSON.parse(data) as Output;
    terminal.write(fromBase64((stdout ?? stderr)?.data ?? "") ?? "");
    if (result) terminal.write(`\r\nThe command has ended with exit code ${result.exit_code}.\r\n`);
    if (error) fail(failure("unavailable", error.message, { hint: error.hint }));
    if (result ?? error) ended.abort();
  };
  const broken = failure("unavailable", "The connection to the task has broken.", { hint: "Open the terminal again." });
  socket.addEventListener("open", begin, ended);
  socket.addEventListener("message", receive, ended);
  socket.addEventListener("close", () => fail(broken), ended);
  const sizes = new ResizeObserver(() => fit.fit());
  sizes.observe(frame);
  return () => {
    ended.abort();
    sizes.disconnect();
    socket.close();
    terminal.dispose();
  };
}

/** xterm.js creates its style sheets when it opens, and has no option for the nonce of the content security policy. */
function withStyleNonce(open: () => void): void {
  const create = document.createElement.bind(document);
  const createElement = (name: string): HTMLElement =>
    Object.assign(create(name), name === "style" && { nonce: metaOf("style-nonce") });
  Object.assign(document, { createElement });
  try {
    open();
  } finally {
    Reflect.deleteProperty(document, "createElement");
  }
}
