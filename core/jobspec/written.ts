import type { Attribute, Label, Span } from "#core/hcl";

const PATH_STEP = /[^.[]+(?:\["(?:[^"\\]|\\.)*"\])?/g;

/** A block as it is written in the file. It is kept so that problems found later can refer to its line. */
export interface WrittenBlock {
  readonly type: string;
  readonly labels: readonly Label[];
  readonly span: Span;
  attributes: ReadonlyMap<string, Attribute>;
  readonly blocks: WrittenBlock[];
}

/** Names a part of a job. `group` and `task` say where it is; both are undefined for a part of the job itself. */
export interface JobPart {
  readonly group: string | undefined;
  readonly task: string | undefined;
  /**
   * The name of a block or an argument. Dots separate nested names, as in `network.mode`, and a block may have a
   * label, as in `check["cpu"]`. If this is absent, the part is the whole job, group or task.
   */
  readonly block?: string;
}

/**
 * Finds the location of a part in the file. A task can inherit a block, so the search continues in its group and then
 * in the job. If the file does not contain the part, the result is the innermost block that could contain it.
 */
export function findPart(job: WrittenBlock, { group, task, block }: JobPart): Span {
  const [groupBlock] = job.blocks.filter((each) => isNamed(each, "group", group));
  const taskBlock = [...(groupBlock?.blocks ?? []), ...job.blocks].find((each) => isNamed(each, "task", task));
  const owners = [taskBlock, groupBlock, job].filter((owner) => owner !== undefined);
  const [innermost] = owners as [WrittenBlock];
  if (block === undefined) return innermost.labels[0] ?? innermost.span;
  for (const owner of owners) {
    const found = findInside(owner, block.match(PATH_STEP) ?? []);
    if (found !== undefined) return found;
  }
  return innermost.span;
}

function isNamed({ type, labels }: WrittenBlock, wanted: string, name: string | undefined): boolean {
  return type === wanted && name !== undefined && labels[0]?.value === name;
}

function findInside(owner: WrittenBlock, [name = "", ...rest]: readonly string[]): Span | undefined {
  const attribute = owner.attributes.get(name);
  if (attribute !== undefined) return rest.length === 0 ? attribute.expression : attribute.nameSpan;
  for (const block of owner.blocks) {
    if (name !== block.type && name !== `${block.type}[${JSON.stringify(block.labels[0]?.value)}]`) continue;
    const found = rest.length === 0 ? block.span : findInside(block, rest);
    if (found !== undefined) return found;
  }
  return undefined;
}
