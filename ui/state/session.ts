import { signal } from "@preact/signals";
import { type Permissions, unknownCaller } from "#core/acl";
import { type Access, ApiClient, type ApiRequest, type ApiResponse, type EndpointName, endpoints } from "#core/api";
import { err, type Failure, ok, type Result } from "#core/base";
import type { AclToken } from "#core/model";
import type { Link } from "../link/link.ts";
import type { Response } from "../link/messages.ts";
import { refusalOf } from "../link/source.ts";

const TOKEN_KEY = "drover.token";

const NO_ANSWER = err("unavailable", "The agent did not answer, so the request may or may not have taken effect.", {
  hint: "Look at the current state before you repeat it.",
});

/** The user of this tab, as the agent knows them. */
export interface Identity {
  readonly kind: "unknown" | "unchecked" | "anonymous" | "token" | "refused";
  readonly token?: AclToken | undefined;
  readonly failure?: Failure | undefined;
  readonly permissions: Permissions;
}

/** Holds the token, which all tabs share, and sends requests with it. */
export class Session {
  readonly secret = signal(localStorage.getItem(TOKEN_KEY) ?? "");
  readonly identity = signal<Identity>({ kind: "unknown", permissions: unknownCaller.permissions });
  /** Sends requests that change nothing, through the shared connection. */
  readonly reads: ApiClient;
  /** Sends each request on its own, and never repeats one. */
  readonly writes: ApiClient;

  constructor(link: Link) {
    this.reads = new ApiClient({
      send: async (request) => responseOf(await link.request({ ...request, token: this.secret.peek() })),
    });
    this.writes = new ApiClient({ send: (request) => this.#fetch(request).finally(() => link.acted()) });
    // A page that waits in the browser's history may miss a sign-out, so it looks again when it is shown.
    for (const event of ["storage", "pageshow"])
      addEventListener(event, () => (this.secret.value = localStorage.getItem(TOKEN_KEY) ?? ""));
  }

  /** An empty secret signs out. */
  use(secret: string): void {
    if (secret === "") localStorage.removeItem(TOKEN_KEY);
    else localStorage.setItem(TOKEN_KEY, secret);
    this.secret.value = secret;
  }

  /**
   * Whether the token may call an endpoint. The namespace `*` stands for any namespace. This only decides what the UI
   * offers, because the agent checks every request itself.
   */
  may(name: EndpointName, namespace = "*", path = ""): boolean {
    return isAllowed(endpoints[name].access, this.identity.value.permissions, namespace, path);
  }

  /** Reads the bytes of a file, which `reads` would decode as text. */
  async download(path: string): Promise<Result<Blob>> {
    try {
      const answer = await fetch(path, { headers: { "X-Nomad-Token": this.secret.peek() } });
      return answer.ok ? ok(await answer.blob()) : err("unavailable", await answer.text());
    } catch {
      return err("unavailable", "The download was interrupted.", { hint: "Try again." });
    }
  }

  async #fetch({ method, path, body }: ApiRequest): Promise<Result<ApiResponse>> {
    try {
      const answer = await fetch(path, {
        method,
        body: body ?? null,
        headers: { "X-Nomad-Token": this.secret.peek() },
      });
      return responseOf(ok({ status: answer.status, headers: new Map(answer.headers), body: await answer.text() }));
    } catch {
      return NO_ANSWER;
    }
  }
}

function responseOf(response: Result<Response>): Result<ApiResponse> {
  if (!response.ok) return response;
  const { status, headers, body } = response.value;
  if (status >= 400) return { ok: false, failure: refusalOf(response.value) };
  return ok({ status, body, header: (name) => headers.get(name) });
}

function isAllowed(access: Access, permissions: Permissions, namespace: string, path: string): boolean {
  if (permissions.isManagement) return true;
  switch (access.scope) {
    case "management":
      return false;
    case "region":
      return permissions.inRegion(access.capability);
    case "namespace":
      return access.anyOf.some((needed) =>
        [needed]
          .flat()
          .every((each) =>
            namespace === "*" ? permissions.inAnyNamespace(each) : permissions.inNamespace(namespace, each),
          ),
      );
    case "variable":
      if (access.capability === "list") return permissions.listsVariablesIn(namespace);
      return path === "" ? permissions.writesAnyVariable() : permissions.onVariable(namespace, path, access.capability);
    case "all":
      return access.of.every((each) => isAllowed(each, permissions, namespace, path));
    case "by-query":
      return isAllowed(access.choices[0], permissions, namespace, path);
    default:
      return true;
  }
}
