import { type AutoscalerSettings, defaultSettings } from "#core/autoscaler";
import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { Destinations } from "#server/progressive";

export function autoscalerSettings({ autoscaler = {} }: AgentSettings): AutoscalerSettings {
  return {
    mode: (autoscaler.mode ?? defaultSettings.mode) as AutoscalerSettings["mode"],
    cooldownMs: autoscaler.default_cooldown ?? defaultSettings.cooldownMs,
    intervalMs: Math.round(autoscaler.default_evaluation_interval ?? defaultSettings.intervalMs),
    sources: Object.entries(autoscaler.prometheus ?? {}).map(([name, { namespaces = [] }]) => ({ name, namespaces })),
  };
}

export function refuseAutoscalerSettings({ autoscaler }: AgentSettings): Result<never> | undefined {
  const field = "autoscaler.prometheus";
  const sources = Object.entries(autoscaler?.prometheus ?? {});
  const [unlimited] = sources.find(([, { namespaces = [] }]) => namespaces.length === 0) ?? [];
  if (unlimited !== undefined)
    return err("invalid", `${field} ${JSON.stringify(unlimited)}: namespaces must list who may query it`, {
      field,
      hint: 'the jobs of these namespaces can read all its metrics; namespaces = ["*"] allows all',
    });
  const endpoints = sources.map(([name, source]) => [name, { ...source, uses: ["prometheus"] }] as const);
  return new Destinations(Object.fromEntries(endpoints)).refuseSettings(field);
}
