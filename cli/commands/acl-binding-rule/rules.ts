import type { ApiResponse } from "#core/api";
import type { Result } from "#core/base";
import { BindingRule } from "#core/model";
import { exactTime, keyValues } from "#cli/render";
import { type Context, type Flag, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const ruleFlags: readonly Flag[] = [
  { name: "description", type: "text", value: "text", help: "Says what the rule is for." },
  {
    name: "selector",
    type: "text",
    value: "expression",
    help: 'Chooses users by their claims, as in "ops" in list.groups. Without it, the rule matches everybody.',
  },
  { name: "bind-type", type: "text", value: "type", help: "One of role, policy and management." },
  {
    name: "bind-name",
    type: "text",
    value: "name",
    help: "The role or policy. It may contain claims, such as ${value.team}.",
  },
  ...jsonAndTemplateFlags,
];

/** Builds the body of a request. The options take precedence over `kept`. */
export function ruleBody({ flags }: Context, kept: Partial<BindingRule>): string {
  return JSON.stringify({
    ID: kept.id,
    AuthMethod: flags.text("auth-method") ?? kept.authMethod,
    Description: flags.text("description") ?? kept.description,
    Selector: flags.text("selector") ?? kept.selector,
    BindType: flags.text("bind-type") ?? kept.bindType,
    BindName: flags.text("bind-name") ?? kept.bindName,
  });
}

export function showRule(context: Context, answer: Result<ApiResponse>, prefix: string): Promise<number> {
  return showAnswer(context, answer, prefix, {
    decode: (response) => context.api.objectOf(response, BindingRule),
    text: ruleText,
  });
}

function ruleText(rule: BindingRule): string {
  return keyValues([
    ["ID", rule.id],
    ["Description", rule.description],
    ["Auth Method", rule.authMethod],
    ["Selector", JSON.stringify(rule.selector)],
    ["Bind Type", rule.bindType],
    ["Bind Name", rule.bindName],
    ["Create Time", exactTime(rule.createTimeMs)],
    ["Modify Time", exactTime(rule.modifyTimeMs)],
    ["Create Index", rule.createIndex],
    ["Modify Index", rule.modifyIndex],
  ]);
}
