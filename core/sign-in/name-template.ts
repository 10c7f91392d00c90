import type { AuthMethodConfig } from "#core/model";

const PLACEHOLDER = /\$\{([^{}]*)\}/g;

export function placeholdersOf(template: string): string[] {
  return Array.from(template.matchAll(PLACEHOLDER), ([, name = ""]) => name.trim());
}

export function fillPlaceholders(template: string, values: ReadonlyMap<string, string>): string {
  return template.replace(PLACEHOLDER, (_, name: string) => values.get(name.trim()) ?? "");
}

/** Returns the first placeholder that is neither a mapped claim nor one of `others`. */
export function unknownPlaceholder(
  template: string,
  config: AuthMethodConfig | null,
  ...others: string[]
): string | undefined {
  const known = [...others, ...Object.values(config?.claimMappings ?? {}).map((name) => `value.${name}`)];
  return placeholdersOf(template).find((name) => !known.includes(name));
}
