import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { Icon } from "../design/icon.tsx";
import { Empty, Notice, Page } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { Ago, Clock, sentence } from "../design/text.tsx";
import { concernsOf } from "../pages/overview.tsx";
import { ActionDialog } from "../parts/action.tsx";
import { type App, AppContext, themes, useApp } from "../state/app.ts";
import { useIdentity } from "../state/identity.ts";
import { pageHref, SIGN_IN_PATH } from "../state/links.ts";
import { useAttention } from "../state/live.ts";
import { Palette } from "./palette.tsx";
import { routeOf, sectionGroups } from "./routes.tsx";

const TICK_MS = 1000;
const CONFIRMATION_MS = 6000;

export function Shell({ app }: { readonly app: App }) {
  const now = useSignal(Date.now());
  useEffect(() => {
    const timer = setInterval(() => (now.value = Date.now()), TICK_MS);
    return () => clearInterval(timer);
  }, []);
  return (
    <AppContext.Provider value={app}>
      <Clock.Provider value={now}>
        <Frame />
      </Clock.Provider>
    </AppContext.Provider>
  );
}

function Frame() {
  const [app, main, [isSearching, setSearching]] = [useApp(), useRef<HTMLElement>(null), useState(false)];
  const { section, subject, page } = routeOf(app.router.url.value);
  const action = app.action.value;
  useIdentity();
  useEffect(() => {
    const press = (event: KeyboardEvent): void => {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey) || event.defaultPrevented || app.action.value) return;
      event.preventDefault();
      setSearching((isOpen) => !isOpen);
    };
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
  // A screen reader notices a new page only if the focus moves to it.
  const shownSubject = useRef(subject);
  useEffect(() => {
    if (shownSubject.current !== subject) main.current?.focus({ preventScroll: true });
    shownSubject.current = subject;
  }, [subject]);
  return (
    <div class="shell">
      <header class="sidebar-frame">
        <button type="button" class="button skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <Sidebar section={section} search={() => setSearching(true)} />
      </header>
      <main ref={main} class="stack" tabIndex={-1}>
        <Warnings />
        <Guarded key={subject}>{page}</Guarded>
        <Confirmation />
      </main>
      {isSearching && <Palette close={() => setSearching(false)} />}
      {action && !isSearching && <ActionDialog key={action.title} action={action} />}
    </div>
  );
}

function Sidebar({ section, search }: { readonly section: string; readonly search: () => void }) {
  const { session, theme, link } = useApp();
  const [concerns, { kind, token }] = [concernsOf(useAttention()), session.identity.value];
  const groups = sectionGroups.map((group) =>
    group.filter(({ needs }) => !needs || kind === "unknown" || session.may(needs)),
  );
  const nextTheme = themes[(themes.indexOf(theme.value) + 1) % themes.length] ?? "system";
  return (
    <div class="sidebar">
      <div class="row brand">Drover</div>
      <button type="button" class="button search" aria-keyshortcuts="Control+K" onClick={search}>
        <Icon name="search" />
        Search<kbd class="push">Ctrl K</kbd>
      </button>
      <nav aria-label="Main">
        {groups.map((group, at) => (
          <ul key={at}>
            {group.map(({ path, title, icon }) => (
              <li key={path}>
                <a class="nav-item" href={pageHref(path)} aria-current={path === section ? "page" : undefined}>
                  <Icon name={icon} />
                  {title}
                  {path === "" && concerns > 0 && (
                    <span class="count warn">
                      {concerns}
                      <span class="hidden-visually"> to look at</span>
                    </span>
                  )}
                </a>
              </li>
            ))}
          </ul>
        ))}
      </nav>
      <div class="foot">
        <Status word={link.lostAtMs.value === undefined ? "live" : "offline"} />
        <button type="button" class="nav-item" onClick={() => (theme.value = nextTheme)}>
          <Icon name="contrast" />
          Theme: {theme.value}
        </button>
        <a class="nav-item" href={SIGN_IN_PATH} aria-current={section === "settings" ? "page" : undefined}>
          <Icon name="user" />
          <span>
            {kind === "token" ? token?.name || "Your token" : kind === "unchecked" ? "No access control" : "Sign in"}
          </span>
        </a>
      </div>
    </div>
  );
}

/** Says so if the whole page is out of date, or if the token no longer works. */
function Warnings() {
  const { link, session } = useApp();
  const [lostAtMs, { kind, failure }] = [link.lostAtMs.value, session.identity.value];
  if (lostAtMs !== undefined)
    return (
      <Notice tone="bad">
        <p>
          <strong role="alert">The agent does not answer.</strong> You see the state from <Ago timeMs={lostAtMs} />. The
          page continues by itself when the agent is back.
        </p>
      </Notice>
    );
  return kind === "refused" ? (
    <Notice tone="bad">
      <p>
        <strong role="alert">Your token no longer works.</strong> {sentence(failure?.hint ?? "")}{" "}
        <a href={SIGN_IN_PATH}>Sign in again</a>
      </p>
    </Notice>
  ) : null;
}

/** Keeps a mistake in one page from taking the navigation with it. */
function Guarded({ children }: { readonly children: ComponentChildren }) {
  const [error] = useErrorBoundary(reportError) as [unknown, unknown];
  if (!error) return <>{children}</>;
  return (
    <Page title="Error">
      <Empty
        tone="bad"
        title="This page cannot be shown."
        advice="This is a bug in Drover. Your browser's console has the details for a bug report."
      />
    </Page>
  );
}

function Confirmation() {
  const { confirmation } = useApp();
  const shown = confirmation.value;
  useEffect(() => {
    const timer = setTimeout(() => (confirmation.value = undefined), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [shown]);
  return (
    <div class="confirmation" role="status">
      {shown && (
        <Notice tone={shown.hasFailed ? "bad" : "good"}>
          <p>{shown.text}</p>
        </Notice>
      )}
    </div>
  );
}
