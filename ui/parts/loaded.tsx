import type { ComponentChildren, ComponentType } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Failure } from "#core/base";
import { Search, Select } from "../design/controls.tsx";
import { Empty, Loading, Notice, Panel } from "../design/layout.tsx";
import { matchingRows, Table, type TableProps } from "../design/table.tsx";
import { Ago, numberText, Prose, sentence } from "../design/text.tsx";
import { useApp, useParameter } from "../state/app.ts";
import { pageHref } from "../state/links.ts";
import { useAttention } from "../state/live.ts";
import type { Live, RegionRows } from "../state/store.ts";

export function FailureNotice({ failure }: { readonly failure: Failure | undefined }) {
  return failure ? (
    <div role="alert">
      <Notice tone="bad">
        <p>
          <strong>{sentence(failure.message)}</strong>
        </p>
        {failure.hint && (
          <p>
            <Prose text={sentence(failure.hint)} />
          </p>
        )}
      </Notice>
    </div>
  ) : null;
}

export function SignInLink() {
  const { pathname, search } = useApp().router.url.value;
  return (
    <a class="button primary" href={pageHref("settings/tokens", "", { next: pathname + search })}>
      Sign in
    </a>
  );
}

function Unavailable({ failure: { code, message, hint = "" } }: { readonly failure: Failure }) {
  const { kind } = useApp().session.identity.value;
  if (code !== "denied")
    return <Empty tone="bad" title={sentence(message)} advice={`${sentence(hint)} This page keeps trying.`} />;
  if (kind === "unchecked") return <Empty tone="bad" title={sentence(message)} advice={sentence(hint)} />;
  if (kind === "token") return <Empty icon="lock" title="Your token does not allow this." advice={sentence(hint)} />;
  return (
    <Empty icon="lock" title="Sign in to see this." advice="This region has access control.">
      <SignInLink />
    </Empty>
  );
}

interface LoadedProps<T> {
  readonly live: Live<T>;
  /** This is shown instead of the children if there are no rows. */
  readonly empty: ComponentChildren;
  readonly children: (first: T) => ComponentChildren;
}

/** Shows the children once there is data, and otherwise says why there is none. */
export function Loaded<T>({ live: { isLoading, failure, regions, rows }, empty, children }: LoadedProps<T>) {
  if (isLoading) return <Loading />;
  if (failure && regions.length === 0) return <Unavailable failure={failure} />;
  return <>{rows[0] === undefined ? empty : children(rows[0])}</>;
}

/** Says which regions do not answer, and how old their data is. */
export function RegionNotices({ regions }: { readonly regions: readonly RegionRows<unknown>[] }) {
  // The shell already says so if the agent itself does not answer.
  if (useApp().link.lostAtMs.value !== undefined) return null;
  return (
    <>
      {regions
        .filter(({ status }) => status !== "current")
        .map((view) => (
          <Notice key={view.region} tone="warn">
            <p>
              <RegionTrouble view={view} />
            </p>
          </Notice>
        ))}
    </>
  );
}

export function RegionTrouble({
  view: { region, status, error, timeMs, isTruncated },
}: {
  readonly view: RegionRows<unknown>;
}) {
  const name = region === "" ? "The region" : `Region ${region}`;
  return (
    <>
      <strong>
        {name} {status === "refused" ? "refuses the request" : "does not answer"}.
      </strong>{" "}
      <Prose text={sentence(error)} />{" "}
      {status === "last-known" && (
        <>
          You see its state from <Ago timeMs={timeMs} />
          {isTruncated && ", and only a part of it"}.
        </>
      )}
      {status === "unknown" && "No earlier state of it is known."}
    </>
  );
}

export interface ListProps<T> extends TableProps<T> {
  readonly live: Live<unknown>;
  readonly empty: ComponentChildren;
  readonly tools?: ComponentChildren;
  /** The parameter of the address that holds the filter. Each list on a page needs its own. */
  readonly parameter?: string;
  /** Shows the matching rows in another form, above the table. */
  readonly preview?: (rows: readonly T[]) => ComponentChildren;
}

/** A table in a panel, with a filter and with all the states that its data can be in. */
export function List<T>({ live, empty, tools, parameter = "search", preview, ...table }: ListProps<T>) {
  const [search, setSearch] = useParameter(parameter);
  const rows = useMemo(() => matchingRows(table, search), [table.rows, search]);
  const count = `${rows === table.rows ? "" : `${numberText(rows.length)} of `}${numberText(table.rows.length)}`;
  const nothing = table.rows.length === 0 ? empty : <Empty icon="search" title="Nothing matches the filter." />;
  return (
    <Panel
      title={table.label}
      note={
        live.regions.length > 0 && (
          <span class="tag" role="status">
            {count}
          </span>
        )
      }
      tools={
        <>
          {tools}
          {table.rows.length > 0 && (
            <Search
              label={`Filter ${table.label.replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase())}`}
              value={search}
              change={setSearch}
            />
          )}
        </>
      }
    >
      <RegionNotices regions={live.regions} />
      <Loaded live={live} empty={empty}>
        {() =>
          rows.length === 0 ? (
            nothing
          ) : (
            <>
              {preview?.(rows)}
              <Table {...table} rows={rows} />
            </>
          )
        }
      </Loaded>
    </Panel>
  );
}

/** Chooses the region of the page. With `offersAll`, an address without a region means all regions. */
export function RegionChoice({ offersAll = false }: { readonly offersAll?: boolean }) {
  const [{ homeRegion }, [region, setRegion]] = [useApp(), useParameter("region")];
  const options = useAttention().regions.map((each) => [each.region, `Region ${each.region}`] as const);
  if (options.length < 2) return null;
  const all = offersAll ? [["", "All regions"] as const] : [];
  return (
    <Select
      label="Region"
      value={offersAll ? region : region || homeRegion}
      change={setRegion}
      options={[...all, ...options]}
    />
  );
}

/** Renders a component whose code is loaded only when it is needed. */
export function Lazy<P extends object>({
  load,
  props,
}: {
  readonly load: () => Promise<ComponentType<P>>;
  readonly props: P;
}) {
  const [{ Component, hasFailed }, setState] = useState<{ Component?: ComponentType<P>; hasFailed?: boolean }>({});
  useEffect(
    () =>
      void load().then(
        (found) => setState({ Component: found }),
        () => setState({ hasFailed: true }),
      ),
    [],
  );
  if (!hasFailed) return Component ? <Component {...props} /> : <Loading />;
  return (
    <Empty
      tone="bad"
      title="This part of the UI could not be loaded."
      advice="The agent may have been upgraded. Reload the page."
    />
  );
}
