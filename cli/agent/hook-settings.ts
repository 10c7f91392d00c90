import type { AgentSettings } from "#core/config";
import type { TemplateSettings } from "#client/template";

type ClientSettings = NonNullable<AgentSettings["client"]>;

export function templateSettings({ template = {} }: ClientSettings): TemplateSettings {
  return {
    denied: template.function_denylist ?? template.function_blacklist,
    readsAllFiles: template.disable_file_sandbox,
    wait: { minMs: template.wait?.min, maxMs: template.wait?.max },
    waitBounds: { minMs: template.wait_bounds?.min, maxMs: template.wait_bounds?.max },
    queryWaitMs: template.block_query_wait,
  };
}
