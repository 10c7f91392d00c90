import { err, ok, type Result } from "#core/base";
import type { Template } from "#core/model";
import { type Change, dialectOf, type SetMember, type TemplateText } from "#core/template";
import { isWithin } from "#client/confined";
import type { TaskShare } from "./budget.ts";
import { readInside } from "./files.ts";
import type { Sandbox } from "./protocol.ts";
import { TASK_BYTES_MAX, TOO_LARGE } from "./reply.ts";
import { absolutePath, refusePath } from "./sandbox.ts";
import { type TemplateSettings, waitOf } from "./settings.ts";

const NS_PER_MS = 1_000_000;
const TEMPLATES_PER_TASK_MAX = 1024;
/** An estimate of the memory that the state of one template needs. */
const ITEM_BYTES = 2048;

/** A template of a task, with its source text. */
export interface Item {
  readonly id: string;
  readonly block: Template;
  readonly text: TemplateText;
  readonly destination: string;
}

export async function readItems(
  blocks: readonly Template[],
  sandbox: Sandbox,
  share: TaskShare,
): Promise<Result<Item[]>> {
  if (blocks.length > TEMPLATES_PER_TASK_MAX)
    return err("too_large", `template: a task may have at most ${TEMPLATES_PER_TASK_MAX} templates`);
  const items: Item[] = [];
  let length = 0;
  for (const [index, block] of blocks.entries()) {
    const item = await share.inTurn(() => itemOf(block, String(index), sandbox));
    if (!item.ok) return item;
    const itemLength = item.value.text.source.length + item.value.destination.length;
    length += itemLength;
    if (length > TASK_BYTES_MAX) return err("too_large", `template: ${TOO_LARGE}`);
    share.add(ITEM_BYTES + itemLength);
    if (share.eviction) return err("too_large", `template: ${share.eviction}`);
    items.push(item.value);
  }
  return ok(items);
}

function itemOf(block: Template, id: string, sandbox: Sandbox): Result<Item> {
  const destination = absolutePath(sandbox, block.destPath);
  if (!sandbox.roots.some((root) => destination !== root && isWithin(root, destination)))
    return err("denied", "template: template destination path escapes alloc directory");
  const delimiters = { left: block.leftDelim || "{{", right: block.rightDelim || "}}" };
  const withText = (file: string, source: string): Result<Item> =>
    ok({
      id,
      block,
      destination,
      text: { source, file, dialect: dialectOf(file, source, delimiters.left), delimiters },
    });
  if (block.sourcePath === "") return withText("(dynamic)", block.embeddedTmpl);
  const path = absolutePath(sandbox, block.sourcePath);
  if (refusePath(sandbox, path) !== undefined)
    return err("denied", "template: template source path escapes alloc directory");
  const source = readInside(sandbox, path);
  if (!source.ok) return err("io", `template: ${source.failure.message}`);
  return withText(path, source.value);
}

export function memberOf({ id, block }: Item, settings: TemplateSettings): SetMember {
  const { once: isOnce, splayNs } = block;
  return { id, change: changeOf(block), splayMs: splayNs / NS_PER_MS, isOnce, wait: waitOf(block, settings) };
}

export function changeOf({ changeMode, changeSignal, changeScript }: Template): Change {
  if (changeMode === "noop") return { mode: "noop" };
  if (changeMode === "signal") return { mode: "signal", signal: changeSignal };
  if (changeMode !== "script" || changeScript === null) return { mode: "restart" };
  return {
    mode: "script",
    command: changeScript.command,
    args: changeScript.args ?? [],
    timeoutMs: changeScript.timeoutNs / NS_PER_MS,
    failsTask: changeScript.failOnError,
    isRunAtFirst: changeScript.runOnFirstRender,
  };
}
