/** One instance of a resource that Terraform manages. */
export interface Resource {
  readonly type: string;
  readonly name: string;
  /** The key of `for_each` or `count`, or an empty string. */
  readonly key: string;
  readonly values: Values;
}

/** Attributes and nested blocks. In a plan, `undefined` stands for a value that is known only after apply. */
export type Values = Readonly<Record<string, unknown>>;

export interface Output {
  readonly value: unknown;
  readonly sensitive?: boolean;
}

export interface State {
  readonly resources: readonly Resource[];
  readonly outputs: Readonly<Record<string, Output>>;
}

interface StateFile extends Pick<State, "outputs"> {
  readonly resources: readonly {
    readonly mode: "managed" | "data";
    readonly type: string;
    readonly name: string;
    readonly instances: readonly { readonly index_key?: string | number; readonly attributes: Values }[];
  }[];
}

/** Reads a state file directly, because `terraform show` costs almost as much as a plan. */
export function parseState(text: string): State {
  const file = JSON.parse(text) as StateFile;
  const resources = file.resources
    .filter(({ mode }) => mode === "managed")
    .flatMap(({ type, name, instances }) =>
      instances.map((each) => ({ type, name, key: String(each.index_key ?? ""), values: each.attributes })),
    );
  return { resources, outputs: file.outputs };
}

/** Returns the virtual machines. The module of every cloud calls them `machine`, and gives them user data. */
export function machinesOf({ resources }: State): Resource[] {
  return resources.filter((resource) => resource.name === "machine" && userDataOf(resource) !== undefined);
}

export function userDataOf({ values }: Resource): string | undefined {
  if (typeof values.custom_data === "string") return Buffer.from(values.custom_data, "base64").toString();
  return (values.user_data ?? (values.metadata as Values | undefined)?.["user-data"]) as string | undefined;
}

/** Returns the nested blocks of one type. */
export function blocks(value: unknown): Values[] {
  return (value ?? []) as Values[];
}

/** Collects all strings in a value, at any depth. */
export function textsIn(value: unknown): string[] {
  if (typeof value === "string") return value === "" ? [] : [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(textsIn) : [];
}
