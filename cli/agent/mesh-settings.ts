import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { Destinations } from "#server/progressive";

const DAY_MS = 86_400_000;

export function certificateLifeMs({ mesh }: AgentSettings): number {
  return mesh?.certificate_ttl ?? DAY_MS;
}

export function refuseMeshSettings(settings: AgentSettings): Result<never> | undefined {
  const lifeMs = certificateLifeMs(settings);
  if (lifeMs >= 60_000 && lifeMs <= 30 * DAY_MS) return new Destinations(settings.mesh?.endpoint).refuseSettings();
  return err("invalid", "mesh.certificate_ttl must be between 1m and 720h", { field: "mesh.certificate_ttl" });
}
