interface ConsulScope {
  readonly datacenter: string;
  readonly namespace: string;
  readonly partition: string;
  readonly peer: string;
  readonly samenessGroup: string;
}

/**
 * A value that a template needs from outside, such as a key in Consul. `name` identifies it; for messages, use the
 * function `shownName` instead. `form` says what happens if a key or variable does not exist: with `block` the template
 * waits, `exists` only asks whether it exists, and `default` uses a default value.
 */
export type Dependency = {
  readonly name: string;
  /**
   * The secrets that the name contained when it was rendered. Messages keep hiding them even after the values that they
   * came from have changed.
   */
  readonly secrets?: readonly string[];
} & (
  | (ConsulScope & { readonly kind: "key"; readonly path: string; readonly form: "block" | "exists" | "default" })
  | (ConsulScope & { readonly kind: "keyList"; readonly prefix: string })
  | (ConsulScope & {
      readonly kind: "service";
      readonly service: string;
      readonly tag: string;
      readonly near: string;
      readonly filters: readonly string[];
      /** Whether to return the proxies that accept mesh traffic for the service, instead of its instances. */
      readonly isConnect: boolean;
    })
  | (ConsulScope & { readonly kind: "services" })
  | (ConsulScope & { readonly kind: "nodes"; readonly near: string })
  | (ConsulScope & { readonly kind: "node"; readonly node: string })
  | { readonly kind: "datacenters"; readonly ignoresFailing: boolean }
  | { readonly kind: "partitions" | "peerings" | "caRoots" }
  | { readonly kind: "exportedServices" | "importedServices"; readonly partition: string }
  | { readonly kind: "caLeaf"; readonly service: string }
  | {
      readonly kind: "secret";
      readonly path: string;
      /** The values to write. If this is undefined, the secret is only read. */
      readonly parameters: Readonly<Record<string, string>> | undefined;
    }
  | { readonly kind: "certificate"; readonly path: string; readonly parameters: Readonly<Record<string, string>> }
  | { readonly kind: "secretList"; readonly path: string }
  | { readonly kind: "nomadServices"; readonly region: string }
  | {
      readonly kind: "nomadService";
      readonly service: string;
      readonly tag: string;
      readonly region: string;
      readonly choose: { readonly count: number; readonly key: string } | undefined;
    }
  | {
      readonly kind: "variable";
      readonly path: string;
      readonly namespace: string;
      readonly region: string;
      readonly form: "block" | "exists";
    }
  | { readonly kind: "variableList"; readonly prefix: string; readonly namespace: string; readonly region: string }
  | { readonly kind: "file"; readonly path: string }
  /** One of the host's `unknownVariables`. It can be missing, but no source is ever asked for it. */
  | { readonly kind: "environment" }
);

export type DependencyOf<K extends Dependency["kind"]> = Extract<Dependency, { readonly kind: K }>;

/** The default namespace and region for the paths of variables. */
export interface VariableScope {
  readonly namespace: string;
  readonly region: string;
}
