import { useEffect, useState } from "preact/hooks";
import type { ApiClient } from "#core/api";
import { shortId } from "#core/base";
import { Dialog } from "../design/controls.tsx";
import { Icon, type IconName } from "../design/icon.tsx";
import { type App, themes, useApp } from "../state/app.ts";
import { allocationHref, evaluationHref, jobHref, nodeHref, pageHref, variableHref } from "../state/links.ts";
import { useAttention } from "../state/live.ts";
import { sectionGroups } from "./routes.tsx";

const SHOWN_MAX = 10;
const TYPING_PAUSE_MS = 120;
/** The agent refuses to search for a shorter text. */
const SEARCH_LENGTH_MIN = 2;

/** A line of the palette. It either opens a page or runs a function. */
interface Choice {
  readonly icon: IconName;
  readonly title: string;
  readonly note: string;
  readonly target: string | (() => void);
}

interface Match {
  readonly ID: string;
  readonly Scope?: readonly string[];
}

/** Finds the actions of the current page, pages, and objects in all regions. */
export function Palette({ close }: { readonly close: () => void }) {
  const [app, [text, setText], [position, setPosition]] = [useApp(), useState(""), useState(0)];
  const words = text.toLowerCase().split(" ").filter(Boolean);
  const matches = ({ title, note }: Choice): boolean =>
    words.every((word) => `${title} ${note}`.toLowerCase().includes(word));
  const isExact = ({ title }: Choice): number => Number(title.toLowerCase() === words.join(" "));
  const all = [...ownChoices(app).filter(matches), ...useFound(text.trim())];
  const choices = all.sort((left, right) => isExact(right) - isExact(left)).slice(0, SHOWN_MAX);
  const chosen = Math.min(position, choices.length - 1);
  const choose = ({ target }: Choice): void => {
    close();
    if (typeof target === "string") app.router.go(target);
    else target();
  };
  const press = (event: KeyboardEvent): void => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step !== 0) setPosition((chosen + step + choices.length) % choices.length || 0);
    else if (event.key === "Enter" && choices[chosen]) choose(choices[chosen]);
    else return;
    event.preventDefault();
  };
  const type = (value: string): void => {
    setText(value);
    setPosition(0);
  };
  return (
    <Dialog label="Search and commands" close={close}>
      <div class="palette">
        <input
          role="combobox"
          aria-label="Search"
          aria-expanded={choices.length > 0}
          aria-controls="choices"
          aria-activedescendant={chosen < 0 ? undefined : `choice-${chosen}`}
          placeholder="Search for a job, node, allocation, page or action"
          autocomplete="off"
          value={text}
          onInput={(event) => type(event.currentTarget.value)}
          onKeyDown={press}
        />
        <ul id="choices" role="listbox" aria-label="Results" hidden={choices.length === 0}>
          {choices.map((choice, at) => (
            <li
              key={at}
              id={`choice-${at}`}
              class="row"
              role="option"
              aria-selected={at === chosen}
              onClick={() => choose(choice)}
              onMouseMove={() => setPosition(at)}
            >
              <Icon name={choice.icon} />
              <span class="name">{choice.title}</span>
              <span class="muted small push">{choice.note}</span>
            </li>
          ))}
        </ul>
        <div role="status">{choices.length === 0 && <p class="padded muted">Nothing matches your search.</p>}</div>
      </div>
    </Dialog>
  );
}

function ownChoices({ session, offered, action, theme }: App): Choice[] {
  const sections = sectionGroups.flat().filter(({ needs }) => !needs || session.may(needs));
  return [
    ...[...offered].map(
      ({ current }): Choice => ({
        icon: "play",
        title: current.title,
        note: "Action",
        target: () => (action.value = current),
      }),
    ),
    ...(session.may("jobs.register")
      ? [{ icon: "play", title: "Run a job", note: "Page", target: pageHref("jobs/run") } as const]
      : []),
    ...sections.map(({ icon, title, path }) => ({ icon, title, note: "Page", target: pageHref(path) })),
    ...themes.map(
      (name): Choice => ({
        icon: "contrast",
        title: `Use the ${name} theme`,
        note: "Setting",
        target: () => (theme.value = name),
      }),
    ),
  ];
}

/** Searches every region that answers. The results of each appear as they arrive. */
function useFound(text: string): Choice[] {
  const [{ session }, [found, setFound]] = [useApp(), useState({ text, choices: [] as Choice[] })];
  const regions = useAttention().regions.flatMap(({ region, status }) => (status === "current" ? region : []));
  useEffect(() => {
    let isCurrent = text.length >= SEARCH_LENGTH_MIN;
    const add = (choices: Choice[]): void => {
      if (isCurrent)
        setFound((known) => ({ text, choices: [...(known.text === text ? known.choices : []), ...choices] }));
    };
    const timer = setTimeout(
      () => isCurrent && regions.forEach((region) => void search(session.reads, text, region).then(add)),
      TYPING_PAUSE_MS,
    );
    return () => {
      isCurrent = false;
      clearTimeout(timer);
      setFound({ text: "", choices: [] });
    };
  }, [text, regions.join()]);
  return found.text === text ? found.choices : [];
}

async function search(api: ApiClient, text: string, region: string): Promise<Choice[]> {
  const ask = async <T,>(name: "search.fuzzy" | "search.prefix"): Promise<Partial<Record<string, T[] | null>>> => {
    const answer = await api.call(name, {
      query: { region, namespace: "*" },
      body: JSON.stringify({ Text: text, Prefix: text, Context: "all" }),
    });
    return answer.ok ? (JSON.parse(answer.value.body) as { Matches: Record<string, T[]> }).Matches : {};
  };
  const [byName, byId] = await Promise.all([
    ask<Match>("search.fuzzy"),
    /^[\da-f-]{4,}$/.test(text) ? ask<string>("search.prefix") : undefined,
  ]);
  const named = (
    kind: string,
    icon: IconName,
    note: string,
    href: (first: string, second: string) => string,
  ): Choice[] =>
    (byName[kind] ?? []).map(({ ID, Scope: [first = "", second] = [] }) => ({
      icon,
      title: ID,
      note: `${note} in ${region}${second === undefined || first === "default" ? "" : ` / ${first}`}`,
      target: href(first, second ?? ""),
    }));
  const identified = (
    kind: string,
    icon: IconName,
    note: string,
    href: (id: string, region: string) => string,
  ): Choice[] =>
    (byId?.[kind] ?? []).map((id) => ({
      icon,
      title: shortId(id),
      note: `${note} in ${region}`,
      target: href(id, region),
    }));
  return [
    ...named("jobs", "box", "Job", (namespace, id) => jobHref({ namespace, id }, region)),
    ...named("nodes", "chip", "Node", (id) => nodeHref(id, region)),
    ...named("vars", "braces", "Variable", (namespace, path) => variableHref(namespace, path, region)),
    ...identified("allocs", "grid", "Allocation", allocationHref),
    ...identified("nodes", "chip", "Node", nodeHref),
    ...identified("evals", "list", "Evaluation", evaluationHref),
  ];
}
