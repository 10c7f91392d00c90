import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./icon.tsx";

interface InputProps<T> {
  readonly label: string;
  readonly value: T;
  readonly change: (value: T) => void;
}

export function Search({ label, value, change }: InputProps<string>) {
  return (
    <input
      class="input"
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  );
}

export function Select({
  label,
  value,
  change,
  options,
}: InputProps<string> & { readonly options: readonly (readonly [value: string, text: string])[] }) {
  return (
    <select class="input" aria-label={label} value={value} onChange={(event) => change(event.currentTarget.value)}>
      {options.map(([each, text]) => (
        <option key={each} value={each}>
          {text}
        </option>
      ))}
    </select>
  );
}

export function Checkbox({ label, value, change }: InputProps<boolean>) {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => change(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

interface FieldProps extends InputProps<string> {
  readonly type?: "text" | "number" | "password" | "lines";
  readonly help?: string | undefined;
  readonly isOptional?: boolean | undefined;
}

export function Field({ label, value, change, type = "text", help, isOptional }: FieldProps) {
  const onInput = ({ currentTarget }: { currentTarget: { value: string } }): void => change(currentTarget.value);
  const common = { class: "input", value, required: !isOptional, autocomplete: "off", spellcheck: false, onInput };
  return (
    <label class="field">
      <span>{label}</span>
      {type === "lines" ? <textarea {...common} rows={6} /> : <input {...common} type={type as "text"} min={0} />}
      {help && <span class="muted small">{help}</span>}
    </label>
  );
}

/** Shows a text, such as a command, with a button that copies it. */
export function Copyable({ text, label }: { readonly text: string; readonly label: string }) {
  const [code, [copied, setCopied]] = [useRef<HTMLElement>(null), useState("")];
  const copy = async (): Promise<void> => {
    if (code.current) getSelection()?.selectAllChildren(code.current);
    // Browsers offer the clipboard only to pages from HTTPS or from the local machine.
    if (isSecureContext) await navigator.clipboard.writeText(text);
    else document.execCommand("copy");
    setCopied(text);
  };
  return (
    <div class="copyable">
      <code ref={code}>{text}</code>
      <button type="button" class="button" aria-live="polite" onClick={() => void copy().catch(() => undefined)}>
        <Icon name={copied === text ? "good" : "copy"} />
        {copied === text ? "Copied" : "Copy"}
        <span class="hidden-visually"> {label}</span>
      </button>
    </div>
  );
}

interface DialogProps {
  readonly label: string;
  readonly close: () => void;
  readonly children: ComponentChildren;
}

/** The browser keeps the focus inside the dialog, closes it on Escape, and then returns the focus. */
export function Dialog({ label, close, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      class="dialog"
      aria-label={label}
      onCancel={close}
      onMouseDown={({ target }) => target === dialog.current && close()}
    >
      {children}
    </dialog>
  );
}
