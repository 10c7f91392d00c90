import { withEllipsis } from "#core/base";
import type { Session } from "../session/session.ts";
import { placeOf, TemplateFault } from "../syntax/fault.ts";
import { type AnyNode, printNode } from "../syntax/node.ts";
import type { Value } from "../values/value.ts";

/** Marks a variable whose declaration has not been executed. */
export const UNSET = Symbol("unset");
type Slot = Value | typeof UNSET;

/** The maximum number of characters that an error message quotes from a syntax node. */
const NODE_SHOWN_MAX = 1000;

/** The state of a running program: its output, and the node that is being evaluated. */
export class Run {
  readonly session: Session;
  readonly source: string;
  /** The node that an error message would name. */
  node: AnyNode;
  template = "";
  out = "";
  depth = 0;
  /**
   * Whether the current dot came from a list or map whose elements have the type `interface {}`. Only error messages
   * depend on this.
   */
  isDotUntyped = false;

  constructor(session: Session, source: string, node: AnyNode) {
    this.session = session;
    this.source = source;
    this.node = node;
  }

  /** Throws an error at the current node. */
  fail(message: string, hint?: string): never {
    const { line, column } = placeOf(this.source, this.node.position);
    const node = printNode(this.node);
    const shown = withEllipsis(node, NODE_SHOWN_MAX);
    const where = `template: :${line}:${column}: executing ${JSON.stringify(this.template)} at <${shown}>`;
    throw new TemplateFault("execute", `${where}: ${message}`, this.node.position, hint);
  }

  step(): void {
    if (!this.session.spend(1)) this.fail(this.session.spentText);
  }

  write(text: string): void {
    this.out += text;
    if (this.out.length > this.session.limits.outputMax)
      this.fail(`the output is longer than ${this.session.limits.outputMax} characters`);
  }
}

/** The variables of one call of one template. */
export class Frame {
  readonly slots: Slot[];
  readonly untyped: boolean[];

  constructor(size: number) {
    this.slots = [];
    for (let slot = 0; slot < size; slot++) this.slots.push(UNSET);
    this.untyped = [];
  }
}
