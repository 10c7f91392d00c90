import type { Value } from "../values/value.ts";

interface At {
  /**
   * The position in the source where the node starts, in UTF-16 units. Errors compute their line and column from this.
   */
  readonly position: number;
}

interface TextNode extends At {
  readonly type: "text";
  readonly text: string;
}
/** An action that prints a value or sets a variable, such as `{{ .Name }}`. */
export interface ActionNode extends At {
  readonly type: "action";
  readonly pipe: PipeNode;
}
export interface BranchNode extends At {
  readonly type: "if" | "with" | "range";
  readonly pipe: PipeNode;
  readonly list: ListNode;
  readonly elseList: ListNode | undefined;
}
export interface TemplateNode extends At {
  readonly type: "template";
  readonly name: string;
  readonly pipe: PipeNode | undefined;
}
export interface JumpNode extends At {
  readonly type: "break" | "continue";
}
export type Statement = TextNode | ActionNode | BranchNode | TemplateNode | JumpNode;
export interface ListNode {
  readonly type: "list";
  readonly nodes: readonly Statement[];
}

/** Commands that are joined by `|`. If there are variables, they receive the result. */
export interface PipeNode extends At {
  readonly type: "pipe";
  readonly variables: readonly string[];
  readonly isAssign: boolean;
  readonly commands: readonly CommandNode[];
}
export interface CommandNode extends At {
  readonly type: "command";
  readonly args: readonly Operand[];
}
/** Fields of the dot, such as `.Node.Address`. */
interface FieldNode extends At {
  readonly type: "field";
  readonly names: readonly string[];
}
/** A variable, optionally followed by fields, such as `$node.Address`. */
interface VariableNode extends At {
  readonly type: "variable";
  readonly variable: string;
  readonly names: readonly string[];
}
/** Fields of another operand, such as `(index . 0).Address`. */
interface ChainNode extends At {
  readonly type: "chain";
  readonly head: Operand;
  readonly names: readonly string[];
}
/** The name of a function. */
interface IdentifierNode extends At {
  readonly type: "identifier";
  readonly name: string;
}
/** A literal: `text` is how the source writes it, `value` is what it means. */
export interface ConstantNode extends At {
  readonly type: "number" | "string" | "bool";
  readonly text: string;
  readonly value: Value;
}
/** The word `.` or `nil`. */
interface WordNode extends At {
  readonly type: "dot" | "nil";
}
export type Operand = PipeNode | FieldNode | VariableNode | ChainNode | IdentifierNode | ConstantNode | WordNode;

export type AnyNode = Statement | CommandNode | Operand;

/** A parsed source. `templates` holds the body under the name "" and every template that the source defines. */
export interface Tree {
  readonly source: string;
  readonly templates: ReadonlyMap<string, ListNode>;
}

/**
 * Prints a node as template source. Error messages quote nodes in this form, and parsing the result gives the same node
 * again.
 */
export function printNode(node: AnyNode): string {
  switch (node.type) {
    case "text":
      return node.text;
    case "action":
      return `{{${printNode(node.pipe)}}}`;
    case "if":
    case "with":
    case "range": {
      const otherwise = node.elseList === undefined ? "" : `{{else}}${printList(node.elseList)}`;
      return `{{${node.type} ${printNode(node.pipe)}}}${printList(node.list)}${otherwise}{{end}}`;
    }
    case "template":
      return `{{template ${JSON.stringify(node.name)}${node.pipe === undefined ? "" : ` ${printNode(node.pipe)}`}}}`;
    case "break":
    case "continue":
      return `{{${node.type}}}`;
    case "command":
      return node.args.map((arg) => (arg.type === "pipe" ? `(${printNode(arg)})` : printNode(arg))).join(" ");
    default:
      return printOperand(node);
  }
}

function printOperand(node: Operand): string {
  switch (node.type) {
    case "pipe": {
      const names = node.variables.join(", ");
      const head = names === "" ? "" : `${names} ${node.isAssign ? "=" : ":="} `;
      return head + node.commands.map(printNode).join(" | ");
    }
    case "field":
      return node.names.map((name) => `.${name}`).join("");
    case "variable":
      return [node.variable, ...node.names].join(".");
    case "chain": {
      const head = node.head.type === "pipe" ? `(${printNode(node.head)})` : printNode(node.head);
      return [head, ...node.names].join(".");
    }
    case "identifier":
      return node.name;
    case "dot":
      return ".";
    case "nil":
      return "nil";
    default:
      return node.text;
  }
}

function printList(list: ListNode): string {
  return list.nodes.map(printNode).join("");
}

/** Prints a complete parsed source. Parsing the result gives the same tree again. */
export function printTree(tree: Tree): string {
  let text = "";
  for (const [name, body] of tree.templates)
    if (name !== "") text += `{{define ${JSON.stringify(name)}}}${printList(body)}{{end}}`;
  const own = tree.templates.get("");
  return text + (own === undefined ? "" : printList(own));
}
