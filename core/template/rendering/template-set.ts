import { assert, type Failure, type Result } from "#core/base";
import type { Dependency } from "../data/dependency.ts";
import type { Answer } from "../data/snapshot.ts";
import type { FileWrite } from "../session/session.ts";
import { shownName } from "./redact.ts";
import type { Pass } from "./render.ts";

export type Change =
  | { readonly mode: "restart" | "noop" }
  | { readonly mode: "signal"; readonly signal: string }
  | ({ readonly mode: "script" } & ChangeCommand);

export interface ChangeCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly timeoutMs: number;
  /** Whether the task fails if the script fails. */
  readonly failsTask: boolean;
  /** Whether the script also runs after the first rendering. */
  readonly isRunAtFirst: boolean;
}

/** One template of a task. */
export interface SetMember {
  readonly id: string;
  readonly change: Change;
  /**
   * The maximum delay before the task is notified of a change. The actual delay is random, so that not all tasks
   * restart at once.
   */
  readonly splayMs: number;
  /** Whether the template is rendered only once. */
  readonly isOnce: boolean;
  /**
   * When data changes, the template is rendered after `minMs` without further changes, but at most `maxMs` after the
   * first change.
   */
  readonly wait: { readonly minMs: number; readonly maxMs: number } | undefined;
}

/** An action that the owner of the set must carry out. */
export type SetEffect =
  | { readonly kind: "watch"; readonly dependency: Dependency }
  | { readonly kind: "unwatch"; readonly dependency: Dependency }
  | { readonly kind: "write"; readonly id: string; readonly output: string; readonly files: readonly FileWrite[] }
  /** All templates have been rendered for the first time, so the task can start. */
  | { readonly kind: "ready" }
  | { readonly kind: "restart"; readonly ids: readonly string[]; readonly splayMs: number }
  | { readonly kind: "signal"; readonly signal: string; readonly splayMs: number }
  | { readonly kind: "script"; readonly id: string; readonly script: ChangeCommand; readonly splayMs: number }
  | { readonly kind: "failed"; readonly id: string; readonly failure: Failure };

/** Describes the templates as they were before the set was created, for example under an earlier agent. */
interface TemplatePast {
  readonly isRunning: boolean;
  /** Whether the first rendering of a template differs from the file that the running task knows. */
  hasChanged(id: string): boolean;
  /** Whether the task had yet to be told of a change in a template. */
  wasUntold(id: string): boolean;
}

/** The time of a change, or `urgent` for a change that is rendered without a quiet period. */
type ChangeTime = number | "urgent";

interface MemberState {
  readonly member: SetMember;
  used: ReadonlyMap<string, Dependency>;
  missing: readonly Dependency[];
  /** The output that was written last, or undefined if there is none yet. */
  output: string | undefined;
  isStale: boolean;
  isUrgent: boolean;
  /** Whether the next output is written even if it has not changed, which repairs a damaged file. */
  mustWrite: boolean;
  /**
   * The answers that arrived while the template was being rendered, with their times. The field is undefined while the
   * template is not being rendered.
   */
  late: Map<string, ChangeTime> | undefined;
  /** The time at which the first answer arrived that the output does not contain yet. */
  firstChangeMs: number | undefined;
  lastChangeMs: number | undefined;
  hasFailed: boolean;
}

/**
 * Decides what happens with the templates of a task: which dependencies to watch, when to render which template, and
 * what to tell the task. It has no side effects of its own. Its owner reports answers with `receive`, renders the
 * templates that `due` returns, reports the results with `settle`, and carries out the effects.
 */
export class TemplateSet {
  readonly #states: readonly MemberState[];
  readonly #answers = new Map<string, Answer>();
  readonly #watched = new Map<string, Dependency>();
  readonly #past: TemplatePast | undefined;
  #isReady = false;

  constructor(members: readonly SetMember[], past?: TemplatePast) {
    this.#past = past;
    assert(
      new Set(members.map(({ id }) => id)).size === members.length,
      "the templates of a set have ids of their own",
    );
    this.#states = members.map((member) => ({
      member,
      used: new Map(),
      missing: [],
      output: undefined,
      isStale: true,
      isUrgent: false,
      mustWrite: false,
      late: undefined,
      firstChangeMs: undefined,
      lastChangeMs: undefined,
      hasFailed: false,
    }));
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** The answers that are known. Templates are rendered with these. */
  get answers(): ReadonlyMap<string, Answer> {
    return this.#answers;
  }

  /** The dependencies that keep templates from being rendered. They are listed in a task event. */
  get missing(): readonly Dependency[] {
    return [...new Map(this.#states.flatMap(({ missing }) => missing).map((one) => [one.name, one])).values()];
  }

  /**
   * Stores a new answer. The owner must not report an answer that equals the last one, and should call `due`
   * afterwards. The first answer to a dependency skips the quiet period (`wait`), because the change that introduced
   * the dependency has already been delayed by that period.
   */
  receive(dependency: Dependency, answer: Answer, changeTime: ChangeTime): void {
    const time = this.#answers.has(dependency.name) ? changeTime : "urgent";
    this.#answers.set(dependency.name, answer);
    for (const state of this.#states) {
      state.late?.set(dependency.name, time);
      if (state.used.has(dependency.name)) makeStale(state, time);
    }
  }

  /** Whether `settle` would ask for this output to be written. */
  needsWrite(id: string, output: string): boolean {
    return this.#states.some((state) => state.member.id === id && (state.mustWrite || state.output !== output));
  }

  /** Makes all or the chosen templates due, except those that are rendered only once. */
  invalidate(isChosen: (id: string) => boolean = () => true): void {
    for (const state of this.#states.filter(({ member }) => isChosen(member.id))) {
      makeStale(state, "urgent");
      state.mustWrite = true;
    }
  }

  /** Returns the dependencies of a template's last rendering, and whether a change is not rendered yet. */
  inspect(id: string): { used: readonly Dependency[]; missing: readonly Dependency[]; isPending: boolean } {
    const state = this.#states.find(({ member }) => member.id === id);
    assert(state !== undefined, "the template belongs to the set");
    return {
      used: [...state.used.values()],
      missing: state.missing,
      isPending: state.isStale || state.late !== undefined,
    };
  }

  /** Returns when `due` should be called again if no answer arrives before then. */
  nextWakeMs(): number | undefined {
    const times = this.#states.filter(({ isStale, hasFailed }) => isStale && !hasFailed).map(dueMs);
    const known = times.filter((time) => time !== undefined);
    return known.length === 0 ? undefined : Math.min(...known);
  }

  /**
   * Returns the ids of the templates to render now. The owner must report each result with `settle` before the same
   * template can be due again.
   */
  due(nowMs: number): string[] {
    const due = this.#states.filter(
      (state) => state.isStale && !state.hasFailed && state.late === undefined && this.#isDue(state, nowMs),
    );
    // One map serves all of them, since a map for each would need memory for every pair of template and answer.
    const late = new Map<string, ChangeTime>();
    for (const state of due) {
      state.isStale = false;
      state.isUrgent = false;
      state.firstChangeMs = undefined;
      state.lastChangeMs = undefined;
      state.late = late;
    }
    return due.map(({ member }) => member.id);
  }

  /** Takes the results of renderings and returns what the owner must do. */
  settle(passes: ReadonlyMap<string, Result<Pass>>): SetEffect[] {
    const effects: SetEffect[] = [];
    const changed: SetMember[] = [];
    for (const state of this.#states) {
      const pass = passes.get(state.member.id);
      if (pass !== undefined && this.#settleOne(state, pass, effects)) changed.push(state.member);
    }
    this.#follow(effects);
    if (this.#isReady) return [...effects, ...foldChanges(changed)];
    if (this.#states.some(({ output }) => output === undefined)) return effects;
    this.#isReady = true;
    const members = this.#states.map(({ member }) => member);
    const past = this.#past;
    const first = past?.isRunning
      ? foldChanges(members.filter(({ id }) => past.hasChanged(id)))
      : firstScripts(members, past);
    return [...effects, { kind: "ready" }, ...first];
  }

  /** Whether a template must be rendered now. Until every template has been rendered once, changes are not delayed. */
  #isDue(state: MemberState, nowMs: number): boolean {
    if (!this.#isReady || state.isUrgent) return true;
    const due = dueMs(state);
    return due === undefined || nowMs >= due;
  }

  /** Stores the result of one template. Returns whether its output has changed. */
  #settleOne(state: MemberState, pass: Result<Pass>, effects: SetEffect[]): boolean {
    assert(state.late !== undefined, "only what was due is settled");
    const late = state.late;
    state.late = undefined;
    if (!pass.ok) {
      state.hasFailed = true;
      effects.push({ kind: "failed", id: state.member.id, failure: pass.failure });
      return false;
    }
    const isChanged = this.#accept(state, pass.value, effects);
    for (const [name, time] of late) if (state.used.has(name)) makeStale(state, time);
    return isChanged;
  }

  #accept(state: MemberState, pass: Pass, effects: SetEffect[]): boolean {
    state.used = new Map(pass.used.map((dependency) => [dependency.name, dependency]));
    state.missing = pass.missing;
    if (pass.output === undefined) return false;
    const isChanged = pass.output !== state.output;
    state.output = pass.output;
    if (isChanged || state.mustWrite)
      effects.push({ kind: "write", id: state.member.id, output: pass.output, files: pass.writes });
    // If the template was invalidated during this rendering, its owner may already have skipped the write.
    state.mustWrite &&= state.isStale;
    return isChanged;
  }

  /** Starts watching new dependencies and stops watching those that no template uses any more. */
  #follow(effects: SetEffect[]): void {
    const wanted = new Map<string, Dependency>();
    for (const { member, used, output } of this.#states) {
      if (member.isOnce && output !== undefined) continue;
      for (const [name, dependency] of used) wanted.set(name, dependency);
    }
    for (const [name, dependency] of wanted) {
      if (this.#watched.has(name)) continue;
      this.#watched.set(name, dependency);
      effects.push({ kind: "watch", dependency });
    }
    for (const [name, dependency] of this.#watched) {
      if (wanted.has(name)) continue;
      this.#watched.delete(name);
      this.#answers.delete(name);
      effects.push({ kind: "unwatch", dependency });
    }
  }
}

function makeStale(state: MemberState, time: ChangeTime): void {
  if (state.member.isOnce && state.output !== undefined) return;
  state.isStale = true;
  if (time === "urgent") state.isUrgent = true;
  else {
    state.firstChangeMs ??= time;
    state.lastChangeMs = time;
  }
}

function dueMs({ member, firstChangeMs, lastChangeMs }: MemberState): number | undefined {
  if (member.wait === undefined || firstChangeMs === undefined || lastChangeMs === undefined) return undefined;
  return Math.min(lastChangeMs + member.wait.minMs, firstChangeMs + member.wait.maxMs);
}

/**
 * Combines the changes of several templates. If one asks for a restart, the task only restarts. Otherwise it receives
 * each signal once and every script runs. The longest splay applies to all.
 */
function foldChanges(changed: readonly SetMember[]): SetEffect[] {
  const told = changed.filter(({ change }) => change.mode !== "noop");
  const splayMs = Math.max(0, ...told.map((member) => member.splayMs));
  if (told.some(({ change }) => change.mode === "restart"))
    return [{ kind: "restart", ids: told.map(({ id }) => id), splayMs }];
  const signals = new Set(told.flatMap(({ change }) => (change.mode === "signal" ? [change.signal] : [])));
  const scripts = told.flatMap(({ id, change }): SetEffect[] =>
    change.mode === "script" ? [{ kind: "script", id, script: change, splayMs }] : [],
  );
  return [...[...signals].map((signal): SetEffect => ({ kind: "signal", signal, splayMs })), ...scripts];
}

/** A task that starts reads the newest files, so it needs no signal. A script may do more than that, so it stays due. */
function firstScripts(members: readonly SetMember[], past: TemplatePast | undefined): SetEffect[] {
  return members.flatMap(({ id, change }): SetEffect[] =>
    change.mode === "script" && (change.isRunAtFirst || past?.wasUntold(id))
      ? [{ kind: "script", id, script: change, splayMs: 0 }]
      : [],
  );
}

const NAMED_MAX = 3;

/**
 * Lists the missing dependencies for a task event, for example `kv.block(a), kv.block(b), kv.block(c), and 2 more`.
 * Names can contain secrets that were read from other dependencies, so secrets are removed.
 */
export function missingText(missing: readonly Dependency[], answers: ReadonlyMap<string, Answer>): string {
  const secrets = [...answers.values()].flatMap((answer) => (answer.kind === "value" ? (answer.secrets ?? []) : []));
  const names = missing.slice(0, NAMED_MAX).map((dependency) => shownName(dependency, secrets));
  const more = missing.length - names.length;
  return names.join(", ") + (more > 0 ? `, and ${more} more` : "");
}
