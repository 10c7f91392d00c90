import type { ApiClient, EndpointName } from "#core/api";
import { type Result, shellWord } from "#core/base";

/** The input of a dialog. A checkbox has the value `true` or the empty string. */
export type Values = (name: string) => string;

export interface ActionField {
  readonly name: string;
  readonly label: string;
  readonly type: "text" | "number" | "checkbox" | "lines";
  readonly initial?: string;
  readonly isOptional?: boolean;
  readonly help?: string;
}

/** A change that the UI offers. Its dialog says what it will do, and shows the matching command. */
export interface Action {
  /** The text of the button, such as `Scale`. */
  readonly label: string;
  /** The title of the dialog, such as `Scale group web`. */
  readonly title: string;
  /** The action is offered only to callers who may use this endpoint in `namespace`. */
  readonly endpoint: EndpointName;
  readonly region: string;
  readonly namespace?: string;
  /** The path of a variable, for the check of permissions. */
  readonly path?: string;
  readonly emphasis?: "primary" | "danger";
  readonly fields?: readonly ActionField[];
  readonly effect: (values: Values) => string;
  readonly command: (values: Values) => Command;
  /** `call` sends a request to the endpoint, in the region and the namespace of the action. `api` only reads. */
  readonly run: (values: Values, call: Call, api: ApiClient) => Promise<Result<unknown>>;
  /** The confirmation that is shown afterwards. */
  readonly done: string;
  /** Returns the page to open afterwards. */
  readonly next?: (values: Values) => string;
}

type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** A body that is not a string is sent as JSON. */
export type Call = (request: {
  params?: Parameters;
  query?: Parameters;
  body?: unknown;
}) => ReturnType<ApiClient["call"]>;

/** The name of a command, its options and its arguments. Options that are empty or false are left out. */
export type Command = readonly [name: string, options: readonly (string | false)[], ...args: readonly string[]];

export interface CommandPlace {
  readonly region: string;
  readonly namespace?: string | undefined;
}

/**
 * Returns a command that does the same when it is pasted into a shell on the user's machine. It names even the default
 * address, region and namespace, because the variables of that shell may select others.
 */
export function commandLine(
  [name, options, ...args]: Command,
  { region, namespace = "" }: CommandPlace,
  homeRegion: string,
): string {
  const place = [
    `-address=${location.origin}`,
    `-region=${region || homeRegion}`,
    !["", "*"].includes(namespace) && `-namespace=${namespace}`,
  ];
  const words = [...place, ...options, args[0]?.startsWith("-") && "--"].filter((word): word is string =>
    Boolean(word),
  );
  return ["drover", name, ...[...words, ...args].map(shellWord)].join(" ");
}
