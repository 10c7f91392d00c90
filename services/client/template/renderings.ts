import { type Clock, ok, type Result } from "#core/base";
import {
  type Answer,
  type Dependency,
  encodeAnswer,
  missingText,
  type NetworkAddress,
  type Pass,
  type TemplateText,
  type VariableScope,
} from "#core/template";
import type { TaskShare } from "./budget.ts";
import { readInside } from "./files.ts";
import { hashOf, TemplateHistory, type TemplateMarks } from "./history.ts";
import type { Item } from "./items.ts";
import type { RenderSettings, Sandbox } from "./protocol.ts";
import { isNodeTrouble } from "./retries.ts";

type Answers = ReadonlyMap<string, Answer>;
export type Environment = Readonly<Record<string, string>>;

/** Templates read the attributes of the node like variables, but a change of one does not make a file outdated. */
const NODE_VALUE = /^(node|attr|meta)\./;

/** Renders templates. `TemplateRenderer` implements this with a worker process. */
export interface Renderer {
  render(text: TemplateText, answers: Answers, settings: RenderSettings): Promise<Result<Pass>>;
}

export interface RenderingOptions {
  readonly environment: Environment;
  readonly unknownVariables?: readonly string[] | undefined;
  readonly earlier?: TemplateMarks | undefined;
  readonly isRunning?: boolean;
  readonly addresses: readonly NetworkAddress[];
  readonly variableScope?: VariableScope;
  readonly denied: readonly string[];
  readonly renderer: Renderer;
  readonly share: TaskShare;
  readonly clock: Clock;
}

interface CompleteRendering {
  readonly count: number;
  readonly timeMs: number;
  /** The references are weak, because values that have been replaced no longer count towards any limit. */
  readonly answers: ReadonlyMap<string, WeakRef<Answer>>;
}

/** Renders the templates of one task, and remembers when and why each of them has changed. */
export class Renderings {
  readonly history: TemplateHistory;
  readonly #options: RenderingOptions;
  readonly #sandbox: Sandbox;
  readonly #used = new Map<string, readonly Dependency[]>();
  /** The names of the task's variables that each template has read in its last complete rendering. */
  readonly #variables = new Map<string, readonly string[]>();
  readonly #last = new Map<string, CompleteRendering>();

  constructor(options: RenderingOptions, sandbox: Sandbox) {
    this.#options = options;
    this.#sandbox = sandbox;
    this.history = new TemplateHistory(options.earlier ?? {});
  }

  last(id: string): CompleteRendering | undefined {
    return this.#last.get(id);
  }

  /** Whether the files of a template were rendered with other values of its variables, such as an earlier password. */
  usesOtherVariables({ id, block }: Item, environment: Environment): boolean {
    const [rendered, names] = [this.history.marks[id]?.variables, this.#variables.get(id)];
    return (
      !block.once && rendered !== undefined && names !== undefined && rendered !== variablesHash(names, environment)
    );
  }

  /**
   * Renders a template. If a value is missing and `keepsFile` is set, the existing file serves as the output, provided
   * that it still matches the last rendering.
   */
  async render(item: Item, answers: Answers, keepsFile: boolean): Promise<Result<Pass>> {
    const { share } = this.#options;
    const isFinal = item.block.once && this.history.wasRendered(item.id);
    const kept = isFinal ? await share.inTurn(() => this.#readFile(item)) : ok(undefined);
    if (!kept.ok) return kept;
    const output = kept.value;
    // An empty file may be the result of a power failure, so it is rendered again.
    if (output) return ok({ output, used: [], missing: [], missingAt: new Map(), writes: [], printed: "", steps: 0 });
    const pass = await share.withWorker(() => this.#renderWithOwnAnswers(item, answers));
    if (!pass.ok) return pass;
    this.#used.set(item.id, pass.value.used);
    if (pass.value.output !== undefined) return this.#note(item, pass.value, answersTo(pass.value.used, answers));
    const existing = keepsFile ? this.#readFile(item) : ok(undefined);
    if (!existing.ok) return existing;
    return this.history.isLastOutput(item.id, existing.value)
      ? ok({ ...pass.value, output: existing.value, writes: [] })
      : pass;
  }

  /**
   * Renders with only the answers that this template used last time, because copying answers to the worker process is
   * expensive. If those turn out to be insufficient, it renders again with all answers of the task.
   */
  async #renderWithOwnAnswers(item: Item, all: Answers): Promise<Result<Pass>> {
    const own = answersTo(this.#used.get(item.id) ?? [], all);
    const pass = await this.#renderOnce(item, own);
    const needsOthers = pass.ok
      ? pass.value.missing.some(({ name }) => !own.has(name) && all.has(name))
      : pass.failure.code === "invalid" && own.size < all.size;
    return needsOthers ? this.#renderOnce(item, all) : pass;
  }

  #renderOnce({ text, block }: Item, answers: Answers): Promise<Result<Pass>> {
    const { renderer, clock, environment, unknownVariables, addresses, variableScope, denied } = this.#options;
    return renderer.render(text, answers, {
      nowMs: clock.nowMs(),
      environment,
      unknownVariables,
      addresses,
      variableScope,
      failsOnMissingKey: block.errMissingKey,
      denied,
      sandbox: this.#sandbox,
    });
  }

  #note(item: Item, pass: Pass, answers: Answers): Result<Pass> {
    const timeMs = this.#options.clock.nowMs();
    const inputs = hashOf([item.text.source, Array.from(answers.values(), encodeAnswer)]);
    const { environment, isRunning } = this.#options;
    const names = (pass.variables ?? []).filter((name) => !NODE_VALUE.test(name));
    this.#variables.set(item.id, names);
    // A task that runs still has its old variables. The block that a new value comes from decides whether it restarts.
    const mayKeep =
      this.history.hasInputs(item.id, inputs) && (isRunning || !this.usesOtherVariables(item, environment));
    const existing = mayKeep ? this.#readFile(item) : ok(undefined);
    if (!existing.ok) return existing;
    const explain = () => ({ timeMs, reason: this.#reason(item.id, pass, answers) });
    const origin = { inputs, variables: names.length > 0 ? variablesHash(names, environment) : undefined };
    const noted = this.history.note(item.id, origin, pass, existing.value, explain);
    const references = new Map(Array.from(answers, ([name, answer]) => [name, new WeakRef(answer)]));
    this.#last.set(item.id, { count: (this.last(item.id)?.count ?? 0) + 1, timeMs, answers: references });
    return ok(noted);
  }

  #reason(id: string, { used }: Pass, answers: Answers): string {
    const before = this.last(id)?.answers;
    if (before === undefined)
      return this.history.wasRendered(id) ? "a source changed while it was not watched" : "first rendering";
    const changed = used.filter(({ name }) => before.has(name) && before.get(name)?.deref() !== answers.get(name));
    return changed.length > 0 ? `${missingText(changed, answers)} changed` : "the file was changed or removed";
  }

  /** A file that the node cannot read just now must not count as lost, because replacing it may restart the task. */
  #readFile({ destination }: Item): Result<string | undefined> {
    const content = readInside(this.#sandbox, destination);
    return content.ok || isNodeTrouble(content.failure) ? content : ok(undefined);
  }
}

function variablesHash(names: readonly string[], environment: Environment): string {
  return hashOf(names.map((name) => [name, environment[name]]));
}

function answersTo(dependencies: readonly Dependency[], all: Answers): Answers {
  const chosen = new Map<string, Answer>();
  for (const { name } of dependencies) {
    const answer = all.get(name);
    if (answer) chosen.set(name, answer);
  }
  return chosen;
}
