import { type ComponentChildren, Fragment } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { Icon, type IconName } from "./icon.tsx";
import type { Tone } from "./status.tsx";
import { Prose } from "./text.tsx";

interface Parent {
  readonly children?: ComponentChildren;
}

interface PageProps extends Parent {
  readonly title: string;
  readonly crumbs?: ComponentChildren;
  readonly status?: ComponentChildren;
  readonly summary?: ComponentChildren;
  readonly actions?: ComponentChildren;
}

export function Page({ title, crumbs, status, summary, actions, children }: PageProps) {
  useLayoutEffect(() => void (document.title = `${title} · Drover`), [title]);
  return (
    <>
      <div class="page-head">
        {crumbs && (
          <nav class="row crumbs" aria-label="Breadcrumbs">
            {crumbs}
          </nav>
        )}
        <div class="row title">
          <h1>{title}</h1>
          {status}
          <div class="row push">{actions}</div>
        </div>
        {summary && <p class="muted">{summary}</p>}
      </div>
      {children}
    </>
  );
}

interface TabsProps {
  readonly tabs: readonly (readonly [name: string, label: string] | false)[];
  readonly current: string;
  readonly hrefOf: (name: string) => string;
}

export function Tabs({ tabs, current, hrefOf }: TabsProps) {
  return (
    <nav class="tabs" aria-label="Sections">
      {tabs.map(
        (tab) =>
          tab && (
            <a key={tab[0]} href={hrefOf(tab[0])} aria-current={tab[0] === current ? "page" : undefined}>
              {tab[1]}
            </a>
          ),
      )}
    </nav>
  );
}

interface PanelProps extends Parent {
  readonly title?: string;
  readonly note?: ComponentChildren;
  readonly tools?: ComponentChildren;
}

export function Panel({ title, note, tools, children }: PanelProps) {
  return (
    <section class="panel">
      {title !== undefined && (
        <header class="row">
          <h2>{title}</h2>
          {note}
          <div class="row push">{tools}</div>
        </header>
      )}
      {children}
    </section>
  );
}

/** Shows names with their values. Pairs without a value are left out. */
export function Facts({ of }: { readonly of: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {of
        .filter(([, value]) => Boolean(value) || value === 0)
        .map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
    </dl>
  );
}

export function Notice({ tone, children }: Parent & { readonly tone: Tone }) {
  return (
    <div class={`notice ${tone}`}>
      <Icon name={tone} />
      <div class="stack tight">{children}</div>
    </div>
  );
}

interface EmptyProps extends Parent {
  readonly title: string;
  /** Says why nothing is here, or how to change that. */
  readonly advice?: string | undefined;
  readonly icon?: IconName;
  readonly tone?: Tone;
}

export function Empty({ title, advice, tone = "idle", icon = tone, children }: EmptyProps) {
  return (
    <div class={`empty ${tone}`}>
      <Icon name={icon} />
      <p>
        <strong>{title}</strong>
      </p>
      {advice && (
        <p class="muted">
          <Prose text={advice} />
        </p>
      )}
      {children}
    </div>
  );
}

export function Loading() {
  return (
    <p class="loading" aria-busy="true">
      Loading…
    </p>
  );
}

export function Tag({ children }: Parent) {
  return children ? <span class="tag">{children}</span> : null;
}

/** Shows the name of a row that has no page of its own. */
export function Name({ name, tag }: { readonly name: string; readonly tag: ComponentChildren }) {
  return (
    <>
      <span class="name">{name}</span> <Tag>{tag}</Tag>
    </>
  );
}
