import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Failure } from "#core/base";
import { Checkbox, Copyable, Dialog, Field } from "../design/controls.tsx";
import { Prose } from "../design/text.tsx";
import { type Action, type ActionField, type Call, commandLine, type Values } from "../state/action.ts";
import { type App, useApp } from "../state/app.ts";
import { FailureNotice } from "./loaded.tsx";

/** Shows a button for each action that the token allows. */
export function Actions({ of }: { readonly of: readonly (Action | false | null | undefined)[] }) {
  const { session } = useApp();
  return (
    <>
      {of.map(
        (action) =>
          action &&
          session.may(action.endpoint, action.namespace, action.path) && (
            <ActionButton key={action.title} action={action} />
          ),
      )}
    </>
  );
}

function ActionButton({ action }: { readonly action: Action }) {
  const [app, latest] = [useApp(), useRef(action)];
  latest.current = action;
  useLayoutEffect(() => {
    app.offered.add(latest);
    return () => void app.offered.delete(latest);
  }, []);
  return (
    <button
      type="button"
      class={`button ${action.emphasis ?? ""}`}
      title={action.title}
      aria-haspopup="dialog"
      onClick={() => (app.action.value = action)}
    >
      {action.label}
    </button>
  );
}

export function ActionDialog({ action }: { readonly action: Action }) {
  const [app, { fields = [] }] = [useApp(), action];
  const [input, setInput] = useState(new Map(fields.map(({ name, initial = "" }) => [name, initial])));
  const [{ isRunning, failure }, setProgress] = useState<{ isRunning?: boolean; failure?: Failure | undefined }>({});
  const values: Values = (name) => input.get(name) ?? "";
  const close = (): void => void (app.action.value = undefined);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (isRunning) return;
    setProgress({ isRunning: true });
    void perform(app, action, values).then((reason) => setProgress({ failure: reason }));
  };
  return (
    <Dialog label={action.title} close={close}>
      <form class="stack" onSubmit={submit}>
        <h2>{action.title}</h2>
        {fields.map((field) => (
          <Input
            key={field.name}
            field={field}
            value={values(field.name)}
            change={(value) => setInput((known) => new Map(known).set(field.name, value))}
          />
        ))}
        <p>
          <Prose text={action.effect(values)} />
        </p>
        <div class="stack tight">
          <span class="muted small">Equivalent command</span>
          <Copyable label="the command" text={commandLine(action.command(values), action, app.homeRegion)} />
        </div>
        <FailureNotice failure={failure} />
        <div class="row">
          <button type="button" class="button push" onClick={close}>
            Cancel
          </button>
          <button type="submit" class={`button ${action.emphasis ?? "primary"}`} aria-disabled={isRunning}>
            {isRunning ? "Working…" : action.label}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

function Input({
  field,
  value,
  change,
}: {
  readonly field: ActionField;
  readonly value: string;
  readonly change: (value: string) => void;
}) {
  const { type, label, help, isOptional } = field;
  if (type === "checkbox")
    return <Checkbox label={label} value={value !== ""} change={(isOn) => change(isOn ? "true" : "")} />;
  return <Field {...{ type, label, value, change, help, isOptional }} />;
}

/** Carries an action out. Resolves with the reason if it fails while its dialog is still open. */
async function perform(app: App, action: Action, values: Values): Promise<Failure | undefined> {
  const api = app.session.writes.inRegion(action.region);
  const call: Call = ({ params = {}, query, body }) =>
    api.call(action.endpoint, {
      params,
      query: { namespace: action.namespace, ...query },
      body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
    });
  const result = await action.run(values, call, app.session.reads.inRegion(action.region));
  const isOpen = app.action.value === action;
  if (!result.ok && isOpen) return result.failure;
  app.confirmation.value = result.ok
    ? { text: action.done }
    : { text: `${action.title}: ${result.failure.message}`, hasFailed: true };
  if (isOpen) app.action.value = undefined;
  if (isOpen && action.next) app.router.go(action.next(values));
  return undefined;
}
