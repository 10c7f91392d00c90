import { type Assertion, type CharacterTest, RegexFault, type RegexNode } from "./regex-syntax.ts";

/**
 * An instruction of the matching machine. `next` and `other` are positions in the program. A fork prefers `next`, and
 * is a plain jump if `other` is -1.
 */
export type Instruction =
  | { readonly kind: "set"; readonly test: CharacterTest; readonly cost: number; next: number }
  | { readonly kind: "assert"; readonly at: Assertion; next: number }
  | { readonly kind: "save"; readonly slot: number; next: number }
  | { readonly kind: "fork"; next: number; other: number }
  | { readonly kind: "match" };

export interface Program {
  readonly instructions: readonly Instruction[];
  /** The number of steps that a `save` counts as. It copies the positions of all groups. */
  readonly saveCost: number;
}

/** A pattern whose program is known to fit the limit, but has not been built. */
export interface ProgramPlan {
  readonly root: RegexNode;
  readonly saveCost: number;
  /** A limit on the steps for each character of text, and on the steps for building the program. */
  readonly size: number;
}

/** The part of a step that an operation counts as if it tests no character. */
const LIGHT_STEP = 1 / 4;
const GROUPS_PER_STEP = 64;
const INSTRUCTIONS_MAX = 50_000;

/**
 * Calculates the size of a program without unrolling repetitions, so the time is proportional to the length of the
 * pattern. The state machine checks patterns too, so a change to the limit or to the size changes what a log means.
 */
export function planProgram(inner: RegexNode, groupCount: number): ProgramPlan {
  const saveCost = LIGHT_STEP + Math.floor(groupCount / GROUPS_PER_STEP);
  const root: RegexNode = { kind: "group", index: 0, inner };
  // The final `match` adds one instruction and one step.
  if (unrolledSum(root, ownInstructions) + 1 > INSTRUCTIONS_MAX) throw new RegexFault("expression too large");
  const steps = unrolledSum(root, (node) => ownSteps(node, saveCost)) + 1;
  return { root, saveCost, size: Math.max(steps, Math.ceil(unrolledSum(inner, () => LIGHT_STEP))) };
}

/** Adds up the weights of all nodes, counting each as often as the repetitions around it would copy it. */
function unrolledSum(node: RegexNode, weigh: (node: RegexNode) => number): number {
  if ("items" in node) return node.items.reduce((sum, item) => sum + unrolledSum(item, weigh), weigh(node));
  if (!("inner" in node)) return weigh(node);
  const copies = node.kind === "group" ? 1 : node.max === Infinity ? node.min + 1 : node.max;
  return weigh(node) + copies * unrolledSum(node.inner, weigh);
}

/** Returns the number of instructions that the compiler emits for a node, without those of its children. */
function ownInstructions(node: RegexNode): number {
  switch (node.kind) {
    case "empty":
    case "sequence":
      return 0;
    case "set":
    case "assert":
      return 1;
    case "group":
      return 2;
    case "either":
      return 2 * (node.items.length - 1);
    case "repeat":
      return node.max === Infinity ? 2 : node.max - node.min;
  }
}

function ownSteps(node: RegexNode, saveCost: number): number {
  if (node.kind === "set") return node.cost;
  return ownInstructions(node) * (node.kind === "group" ? Math.ceil(saveCost) : 1);
}

/** Removes the nodes that add no instructions, so that the limit on instructions also limits the compiler's work. */
function pruned(node: RegexNode): RegexNode {
  switch (node.kind) {
    case "sequence": {
      const items = node.items.map(pruned).filter((item) => item.kind !== "empty");
      return items.length > 1 ? { ...node, items } : (items[0] ?? { kind: "empty" });
    }
    case "either":
      return { ...node, items: node.items.map(pruned) };
    case "group":
      return { ...node, inner: pruned(node.inner) };
    case "repeat": {
      const inner = pruned(node.inner);
      if (node.max === 0 || inner.kind === "empty") return { kind: "empty" };
      return node.min === 1 && node.max === 1 ? inner : { ...node, inner };
    }
    default:
      return node;
  }
}

/**
 * Compiles a pattern to a program that follows all possible paths at once, as Ken Thompson described
 * (https://swtch.com/~rsc/regexp/regexp2.html).
 */
export function compileProgram({ root, saveCost }: ProgramPlan): Program {
  const compiler = new Compiler();
  compiler.node(pruned(root));
  compiler.emit({ kind: "match" });
  return { instructions: compiler.program, saveCost };
}

export function costOf(instruction: Instruction, saveCost: number): number {
  if (instruction.kind === "set") return instruction.cost;
  return instruction.kind === "save" ? saveCost : LIGHT_STEP;
}

class Compiler {
  readonly program: Instruction[] = [];

  emit(instruction: Instruction): number {
    return this.program.push(instruction) - 1;
  }

  private get here(): number {
    return this.program.length;
  }

  /** Appends the instructions for a node. They fall through to whatever is appended next. */
  node(node: RegexNode): void {
    switch (node.kind) {
      case "empty":
        return;
      case "set":
        this.emit({ kind: "set", test: node.test, cost: node.cost, next: this.here + 1 });
        return;
      case "assert":
        this.emit({ kind: "assert", at: node.at, next: this.here + 1 });
        return;
      case "sequence":
        for (const item of node.items) this.node(item);
        return;
      case "either":
        this.either(node.items);
        return;
      case "group":
        this.emit({ kind: "save", slot: node.index * 2, next: this.here + 1 });
        this.node(node.inner);
        this.emit({ kind: "save", slot: node.index * 2 + 1, next: this.here + 1 });
        return;
      default:
        this.repeat(node);
    }
  }

  private either(items: readonly RegexNode[]): void {
    const ends: number[] = [];
    for (const [index, item] of items.entries()) {
      const isLast = index === items.length - 1;
      const fork = isLast ? undefined : this.emit({ kind: "fork", next: this.here + 1, other: 0 });
      this.node(item);
      if (!isLast) ends.push(this.emit({ kind: "fork", next: 0, other: -1 }));
      if (fork !== undefined) (this.program[fork] as { other: number }).other = this.here;
    }
    for (const end of ends) (this.program[end] as { next: number }).next = this.here;
  }

  private repeat(node: Extract<RegexNode, { kind: "repeat" }>): void {
    for (let count = 0; count < node.min; count++) this.node(node.inner);
    if (node.max === Infinity) {
      this.loop(node);
      return;
    }
    const skips: number[] = [];
    for (let count = node.min; count < node.max; count++) {
      skips.push(this.fork());
      this.node(node.inner);
    }
    for (const skip of skips) this.join(skip, node.greedy);
  }

  private loop(node: Extract<RegexNode, { kind: "repeat" }>): void {
    const start = this.fork();
    this.node(node.inner);
    this.emit({ kind: "fork", next: start, other: -1 });
    this.join(start, node.greedy);
  }

  private fork(): number {
    return this.emit({ kind: "fork", next: this.here + 1, other: this.here + 1 });
  }

  /**
   * Completes the fork at `at`. One branch enters the repeated code after the fork, and the other skips it and
   * continues at the current end of the program. A greedy fork prefers to enter.
   */
  private join(at: number, greedy: boolean): void {
    const fork = this.program[at] as { next: number; other: number };
    if (greedy) fork.other = this.here;
    else fork.next = this.here;
  }
}
