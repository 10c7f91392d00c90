import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "#test/support";

/** A type in Terraform's JSON notation. */
export type Type = string | ["list" | "set" | "map", Type] | ["object", Record<string, Type>];

/** The flags are words such as `optional computed`. */
export type Attribute = [flags: string, type: Type];

interface NestedBlock {
  readonly nesting: "single" | "list" | "set";
  readonly min?: number;
  readonly max?: number;
  readonly block: Block;
}

export type Block = Readonly<Record<string, Attribute | NestedBlock>>;

export interface ProviderSchema {
  readonly source: string;
  readonly version: string;
  readonly provider: Block;
  readonly resource: Readonly<Record<string, Block>>;
  readonly data: Readonly<Record<string, Block>>;
}

/** Reads the schemas that `test/tools/generate-terraform.cjs` has recorded. */
export function recordedSchemas(): ProviderSchema[] {
  const folder = join(checkout, "test/terraform/stand-in/generated");
  return readdirSync(folder).map((name) => JSON.parse(readFileSync(join(folder, name), "utf8")) as ProviderSchema);
}

/** Returns the message `Schemas` of provider.proto. */
export function schemasMessage({ provider, resource, data }: ProviderSchema): object {
  const schema = (block: Block) => ({ block: blockMessage(block) });
  return { provider: schema(provider), resource: mapValues(resource, schema), data: mapValues(data, schema) };
}

function blockMessage(block: Block): object {
  const attributes: object[] = [];
  const blocks: object[] = [];
  for (const [name, member] of Object.entries(block)) {
    if (Array.isArray(member)) attributes.push({ name, ...attributeMessage(member) });
    else blocks.push({ name, ...member, block: blockMessage(member.block) });
  }
  return { attributes, blocks };
}

function attributeMessage([flags, type]: Attribute): object {
  return {
    type: Buffer.from(JSON.stringify(type)),
    ...Object.fromEntries(flags.split(" ").map((flag) => [flag, true])),
  };
}

export function mapValues<From, To>(
  object: Readonly<Record<string, From>>,
  change: (value: From, name: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value, name)]));
}
