import { useState } from "preact/hooks";
import { err, type Result } from "#core/base";
import { Variable } from "#core/model";
import { Checkbox, Copyable } from "../design/controls.tsx";
import { Empty, Page, Panel, Tag } from "../design/layout.tsx";
import { Table, timeColumn } from "../design/table.tsx";
import { Actions } from "../parts/action.tsx";
import { List, Loaded, RegionChoice } from "../parts/loaded.tsx";
import type { Action, ActionField, Call } from "../state/action.ts";
import { useParameter, useRegion } from "../state/app.ts";
import { pageHref, variableHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

const itemFields: readonly ActionField[] = [
  { name: "key", label: "Key", type: "text" },
  { name: "value", label: "Value", type: "lines", isOptional: true },
];

export function VariablesPage() {
  const [region, [namespace]] = [useRegion(), useParameter("namespace")];
  const live = useLive("variables.list", Variable, { query: { namespace: namespace || "*" } });
  return (
    <Page
      title="Variables"
      actions={
        <>
          <RegionChoice />
          <Actions of={[create(region)]} />
        </>
      }
    >
      <List
        label="All variables"
        live={live}
        rows={live.rows}
        keyOf={(row) => `${row.namespace} ${row.path}`}
        empty={
          <Empty
            icon="braces"
            title="There are no variables."
            advice="A variable holds encrypted values that templates can read. The tasks of a job may read `nomad/jobs/JOB`."
          />
        }
        columns={[
          {
            title: "Path",
            value: ({ path }) => path,
            cell: (row) => (
              <>
                <a class="name" href={variableHref(row.namespace, row.path, region)}>
                  {row.path}
                </a>{" "}
                <Tag>{row.lock && "locked"}</Tag>
              </>
            ),
          },
          { title: "Namespace", width: 24, value: (row) => row.namespace },
          timeColumn<Variable>("Changed", ({ modifyTimeMs }) => modifyTimeMs),
        ]}
      />
    </Page>
  );
}

export function VariablePage({ namespace, path }: { readonly namespace: string; readonly path: string }) {
  const [region, [isShown, setShown]] = [useRegion(), useState(false)];
  const live = useLive("variable.read", Variable, { params: { path }, query: { namespace } });
  const [variable] = live.rows;
  const items = Object.entries(variable?.items ?? {});
  const crumbs = (
    <>
      <a href={pageHref("variables", region)}>Variables</a>
      <a href={pageHref("variables", region, { namespace })}>{namespace}</a>
    </>
  );
  return (
    <Page
      title={path}
      crumbs={crumbs}
      status={<Tag>{variable?.lock && "locked"}</Tag>}
      actions={variable && <Actions of={[changeItem(variable, region), remove(variable, region)]} />}
    >
      <Panel title="Items" tools={variable && <Checkbox label="Show values" value={isShown} change={setShown} />}>
        <Loaded live={live} empty={<Empty icon="braces" title={`Namespace ${namespace} has no such variable.`} />}>
          {(found) => (
            <Table
              label="Items"
              rows={items}
              keyOf={([key]) => key}
              columns={[
                { title: "Key", width: 30, cell: ([key]) => <code>{key}</code> },
                {
                  title: "Value",
                  cell: ([key, value]) =>
                    isShown ? <Copyable label={key} text={value} /> : <span class="muted">hidden</span>,
                },
                {
                  title: "Actions",
                  width: 11,
                  isRight: true,
                  cell: ([key]) => <Actions of={[items.length > 1 && changeItem(found, region, key)]} />,
                },
              ]}
            />
          )}
        </Loaded>
      </Panel>
    </Page>
  );
}

/** Writes a variable only if it has not changed. The agent answers a conflict with the variable, which is not shown. */
async function put(
  call: Call,
  { namespace, path, modifyIndex }: Pick<Variable, "namespace" | "path" | "modifyIndex">,
  Items: object,
): Promise<Result<unknown>> {
  const written = await call({ params: { path }, query: { namespace, cas: modifyIndex }, body: { Items } });
  if (written.ok || written.failure.code !== "conflict") return written;
  return err(
    "conflict",
    modifyIndex === 0 ? "This variable already exists." : "The variable is locked, or has just changed.",
    { hint: "Close this dialog, and look at the variable." },
  );
}

function create(region: string): Action {
  return {
    label: "Create",
    title: "Create a variable",
    endpoint: "variable.put",
    region,
    emphasis: "primary",
    fields: [
      { name: "namespace", label: "Namespace", type: "text", initial: "default" },
      { name: "path", label: "Path", type: "text" },
      ...itemFields,
    ],
    effect: () =>
      "The variable is stored encrypted. The command reads the value from the file `value`, which keeps it out of the shell's history.",
    command: (values) => [
      "var put",
      [`-namespace=${values("namespace")}`, "-check-index=0"],
      values("path"),
      `${values("key")}=@value`,
    ],
    run: (values, call) =>
      put(
        call,
        { namespace: values("namespace"), path: values("path"), modifyIndex: 0 },
        { [values("key")]: values("value") },
      ),
    done: "The variable has been created.",
    next: (values) => variableHref(values("namespace"), values("path"), region),
  };
}

/** Sets one item, or removes the one with the key `removed`. */
function changeItem(variable: Variable, region: string, removed?: string): Action {
  const { namespace, path, items, modifyIndex } = variable;
  const kept = Object.entries(items ?? {}).filter(([key]) => key !== removed);
  return {
    label: removed === undefined ? "Set an item" : "Remove",
    title: removed === undefined ? `Set an item of ${path}` : `Remove item ${removed}`,
    endpoint: "variable.put",
    region,
    namespace,
    path,
    fields: removed === undefined ? itemFields : [],
    effect: () =>
      "The other items stay. Templates that read the variable are rendered again, which may restart their tasks. The command replaces all items with those in `items.json`.",
    command: () => ["var put", [`-check-index=${modifyIndex}`], path, "@items.json"],
    run: (values, call) =>
      put(
        call,
        variable,
        Object.fromEntries(removed === undefined ? [...kept, [values("key"), values("value")]] : kept),
      ),
    done: `Variable ${path} has been changed.`,
  };
}

function remove({ namespace, path }: Variable, region: string): Action {
  return {
    label: "Delete",
    title: `Delete variable ${path}`,
    endpoint: "variable.delete",
    region,
    namespace,
    path,
    emphasis: "danger",
    effect: () => "The variable and all its items are deleted, which cannot be undone.",
    command: () => ["var purge", [], path],
    run: (_values, call) => call({ params: { path } }),
    done: `Variable ${path} has been deleted.`,
    next: () => pageHref("variables", region),
  };
}
