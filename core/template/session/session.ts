import type { Random } from "#core/base";
import type { Dependency } from "../data/dependency.ts";
import { QueryCache } from "../data/query-cache.ts";
import type { Answer, Snapshot } from "../data/snapshot.ts";
import { CallFault } from "../syntax/fault.ts";
import type { Value } from "../values/value.ts";
import type { Host } from "./host.ts";
import type { Limits } from "./limits.ts";

/** The maximum number of dependencies of one template. The caller has to watch every one of them. */
const DEPENDENCIES_MAX = 10_000;
/** The limits for remembering variables that a template has read although they are not set. It can compute any number of names. */
const UNSET_NAMES_MAX = 100;
const UNSET_NAME_LENGTH_MAX = 256;

/** A file that the template asks for with `writeToFile`. The caller writes it after the rendering has succeeded. */
export interface FileWrite {
  readonly path: string;
  readonly content: string;
  readonly user: string;
  readonly group: string;
  readonly mode: number;
  readonly createsFolders: boolean;
  readonly appends: boolean;
}

/** The state of one rendering: what the template may see, what it has asked for, and how many steps it has used. */
export class Session {
  readonly snapshot: Snapshot;
  readonly host: Host;
  readonly limits: Limits;
  readonly queries: QueryCache;
  /** Every dependency that the template has asked for, by name. */
  readonly used = new Map<string, Dependency>();
  /** The dependencies without a usable answer, by name. */
  readonly missing = new Map<string, Dependency>();
  /** The position in the source at which each missing dependency was first requested. */
  readonly missingAt = new Map<string, number>();
  /** The names of the environment variables that the template has read. */
  readonly variables = new Set<string>();
  /** The position in the source of the function call that is running. */
  position = 0;
  readonly writes: FileWrite[] = [];
  /** The values that the template keeps with the function `scratch`. */
  readonly scratch = new Map<string, Value>();
  readonly failsOnMissingKey: boolean;
  readonly denied: (name: string) => boolean;
  /** Renders a template that the source defines. The running program sets this function. */
  executeTemplate: (name: string, dot: Value) => string = () => "";
  /** The output of `spew_dump` and `spew_printf`, which would go to standard output in Go. */
  printed = "";
  readonly #outer: Session | undefined;
  #steps = 0;
  #failed: { readonly dependency: Dependency; readonly message: string } | undefined;

  constructor(init: {
    readonly snapshot: Snapshot;
    readonly host: Host;
    readonly limits: Limits;
    readonly failsOnMissingKey: boolean;
    readonly denied: (name: string) => boolean;
    readonly queries?: QueryCache;
    /** The session that contains this one. Steps count for both. */
    readonly outer?: Session;
  }) {
    this.snapshot = init.snapshot;
    this.host = init.host;
    this.limits = init.limits;
    this.failsOnMissingKey = init.failsOnMissingKey;
    this.denied = init.denied;
    this.#outer = init.outer;
    this.queries = init.queries ?? new QueryCache();
  }

  /** Creates a session for a small expression that is evaluated inside this template. */
  inner(): Session {
    const { snapshot, host, limits } = this;
    return new Session({ snapshot, host, limits, failsOnMissingKey: false, denied: () => false, outer: this });
  }

  get random(): Random {
    return this.host.random;
  }

  /** The first dependency whose source answered with an error. */
  get failed(): { readonly dependency: Dependency; readonly message: string } | undefined {
    return this.#failed;
  }

  get steps(): number {
    return this.#steps;
  }

  /**
   * Counts steps. Throws a `CallFault` if the limit is exceeded. Functions that work on large values count steps in
   * proportion to the size, for example one step for 16 characters, so that every step takes about the same time.
   */
  step(count = 1): void {
    if (!this.spend(count)) throw new CallFault(this.spentText);
  }

  /** Counts steps. Returns false if the limit is exceeded. */
  spend(count: number): boolean {
    this.#steps += count;
    return this.#steps <= this.limits.stepsMax && (this.#outer?.spend(count) ?? true);
  }

  get spentText(): string {
    return `the template took more than ${this.limits.stepsMax} steps`;
  }

  /**
   * Returns the known answer to a dependency. If there is none, the dependency is recorded as missing and rendering
   * continues.
   */
  ask(dependency: Dependency): Answer | undefined {
    this.step();
    this.used.set(dependency.name, dependency);
    if (this.used.size > DEPENDENCIES_MAX)
      throw new CallFault(`the template depends on more than ${DEPENDENCIES_MAX} values`);
    const answer = this.snapshot.answerTo(dependency);
    if (answer?.kind !== "error") {
      if (answer === undefined) this.wait(dependency);
      return answer;
    }
    this.#failed ??= { dependency, message: answer.message };
    this.wait(dependency);
    return undefined;
  }

  /** Returns a variable of the task's environment. The rendering ends at a variable whose value is unknown. */
  variable(name: string): string | undefined {
    const mayRemember = this.variables.size < UNSET_NAMES_MAX && name.length <= UNSET_NAME_LENGTH_MAX;
    if (mayRemember || this.host.environment.has(name)) this.variables.add(name);
    if (!this.host.unknownVariables?.includes(name)) return this.host.environment.get(name);
    this.wait({ kind: "environment", name: `env(${name})` });
    throw new CallFault(`the value of ${name} is not known`);
  }

  get lacksVariable(): boolean {
    return [...this.missing.values()].some(({ kind }) => kind === "environment");
  }

  /** Records a dependency as missing, so that the output of this rendering is not used. */
  wait(dependency: Dependency): void {
    this.missing.set(dependency.name, dependency);
    if (!this.missingAt.has(dependency.name)) this.missingAt.set(dependency.name, this.position);
  }
}
