import { effect, type Signal, signal } from "@preact/signals";
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Failure } from "#core/base";
import { Link } from "../link/link.ts";
import type { Action } from "./action.ts";
import { Router } from "./router.ts";
import { Session } from "./session.ts";
import { Store } from "./store.ts";

const THEME_KEY = "drover.theme";

export const themes = ["system", "light", "dark"] as const;

/** Everything that the components of a tab share. */
export interface App {
  readonly link: Link;
  readonly store: Store;
  readonly router: Router;
  readonly session: Session;
  /** The region of the agent that serves the page. */
  readonly homeRegion: string;
  readonly theme: Signal<(typeof themes)[number]>;
  /** The actions whose buttons are on the page. The command palette offers them too. */
  readonly offered: Set<{ current: Action }>;
  /** The action whose dialog is open. */
  readonly action: Signal<Action | undefined>;
  /** The outcome of the latest action. */
  readonly confirmation: Signal<{ readonly text: string; readonly hasFailed?: boolean } | undefined>;
  readonly signInFailure: Signal<Failure | undefined>;
}

export function createApp(): App {
  const link = new Link();
  const theme = signal(themes.find((name) => name === localStorage.getItem(THEME_KEY)) ?? "system");
  effect(() => localStorage.setItem(THEME_KEY, (document.documentElement.dataset["theme"] = theme.value)));
  return {
    link,
    store: new Store(link),
    router: new Router(),
    session: new Session(link),
    homeRegion: decodeURIComponent(metaOf("region")),
    theme,
    offered: new Set(),
    action: signal(undefined),
    confirmation: signal(undefined),
    signInFailure: signal(undefined),
  };
}

/** Returns a value that the agent has written into the page. */
export function metaOf(name: "region" | "style-nonce"): string {
  return document.querySelector(`meta[name="${name}"]`)?.getAttribute("content") ?? "";
}

export const AppContext = createContext<App | undefined>(undefined);

export function useApp(): App {
  return useContext(AppContext) as App;
}

/** Returns the region that the address names, or an empty string for that of the agent. */
export function useRegion(): string {
  return useApp().router.parameter("region");
}

/** Returns a parameter of the address and a function that changes it, so that a link restores the view. */
export function useParameter(name: string): [string, (value: string) => void] {
  const { router } = useApp();
  return [router.parameter(name), (value) => router.set({ [name]: value })];
}
