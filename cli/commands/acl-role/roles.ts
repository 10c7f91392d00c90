import type { ApiResponse } from "#core/api";
import type { Result } from "#core/base";
import { AclRole } from "#core/model";
import { keyValues } from "#cli/render";
import { type Context, type Flag, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const roleFlags: readonly Flag[] = [
  { name: "name", type: "text", value: "name", help: "The name of the role, which must be unique." },
  { name: "description", type: "text", value: "text", help: "Says what the role is for." },
  { name: "policy", type: "list", value: "name", help: "A policy of the role. May be repeated." },
  ...jsonAndTemplateFlags,
];

export function policyNames({ policies }: AclRole): string[] {
  return (policies ?? []).map(({ name }) => name).toSorted();
}

export function showRole(context: Context, answer: Result<ApiResponse>, prefix: string): Promise<number> {
  return showAnswer(context, answer, prefix, {
    decode: (response) => context.api.objectOf(response, AclRole),
    text: roleText,
  });
}

function roleText(role: AclRole): string {
  return keyValues([
    ["ID", role.id],
    ["Name", role.name],
    ["Description", role.description],
    ["Policies", policyNames(role).join(",")],
    ["Create Index", role.createIndex],
    ["Modify Index", role.modifyIndex],
  ]);
}
