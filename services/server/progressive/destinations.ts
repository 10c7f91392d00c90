import { err, ok, type Result } from "#core/base";
import { type CanaryPlan, type FurtherCheck, isReference, planOfBlock } from "#core/canary";
import type { AgentSettings } from "#core/config";
import type { Job } from "#core/model";

type Endpoints = NonNullable<NonNullable<AgentSettings["mesh"]>["endpoint"]>;
type SecretHeaders = Readonly<Record<string, string>>;

const USES = ["prometheus", "web", "webhook"] as const;
type Use = (typeof USES)[number];

/**
 * The addresses that the checks and webhooks of jobs may call. Servers can usually reach more of the network than the
 * authors of jobs, so an address is refused unless an `endpoint` block of the configuration allows it.
 */
export class Destinations {
  readonly #endpoints: Endpoints;

  constructor(endpoints: Endpoints = {}) {
    this.#endpoints = endpoints;
  }

  /** Refuses an `endpoint` block that could never match. `field` is the name of such blocks. */
  refuseSettings(field = "mesh.endpoint"): Result<never> | undefined {
    for (const [name, { url = "", uses = [], secret_headers: secrets = {} }] of Object.entries(this.#endpoints)) {
      const mistakes = [
        !parsed(url) && "url must be an http or https URL",
        (uses.length === 0 || uses.some((use) => !USES.includes(use as Use))) &&
          `uses must list some of ${USES.join(", ")}`,
        !Object.values(secrets).every(isReference) && 'the values of secret_headers must be "env:NAME" or "file:PATH"',
      ];
      const mistake = mistakes.find((each) => each !== false);
      if (mistake) return err("invalid", `${field} ${JSON.stringify(name)}: ${mistake}`, { field });
    }
    return undefined;
  }

  refuseJob({ namespace, taskGroups }: Job): Result<never> | undefined {
    for (const { update } of taskGroups ?? []) {
      const plan = update?.progressive && planOfBlock(update.progressive, { service: "", from: "", to: "" });
      const allowed = plan && this.allow(plan, namespace);
      if (allowed && !allowed.ok) return allowed;
    }
    return undefined;
  }

  /** Returns the plan with the operator's secret headers, or refuses it if one of its addresses is not allowed. */
  allow(plan: CanaryPlan, namespace: string): Result<CanaryPlan> {
    const checks: FurtherCheck[] = [];
    for (const { source, ...check } of plan.checks) {
      if (source.kind === "command") return err("bad_request", "a job cannot run programs on servers");
      const found = this.#find(source.kind, source.kind === "web" ? source.url : source.address, namespace);
      if (!found.ok) return found;
      checks.push({ ...check, source: { ...source, secretHeaders: found.value } });
    }
    const webhooks = [];
    for (const hook of plan.webhooks) {
      const found = this.#find("webhook", hook.url, namespace);
      if (!found.ok) return found;
      webhooks.push({ ...hook, secretHeaders: found.value });
    }
    return ok({ ...plan, checks, webhooks });
  }

  #find(use: Use, address: string, namespace: string): Result<SecretHeaders> {
    const wanted = parsed(address);
    const found = Object.values(this.#endpoints).find(({ url = "", uses = [], namespaces = ["*"] }) => {
      const isFor = uses.includes(use) && (namespaces.includes("*") || namespaces.includes(namespace));
      return isFor && covers(parsed(url), wanted, use);
    });
    if (found) return ok(found.secret_headers ?? {});
    // The path of a webhook may be a secret, so only its origin is shown.
    const what = use === "webhook" ? "webhook" : `${use} check`;
    return err("bad_request", `the servers do not allow this ${what} to reach ${wanted?.origin ?? "its address"}`, {
      hint: `ask an operator to add it to the servers' configuration: mesh { endpoint "NAME" { url = "URL", uses = ["${use}"] } }`,
    });
  }
}

function parsed(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url && /^https?:$/.test(url.protocol) && url.username === "" && url.password === "" ? url : undefined;
}

/** Whether `wanted` is at or below `allowed`. For Prometheus it must be equal, since the check appends a path. */
function covers(allowed: URL | undefined, wanted: URL | undefined, use: Use): boolean {
  // A server may decode or strip these characters before it resolves `..`, and would then leave the allowed path.
  if (!allowed || wanted?.origin !== allowed.origin || /%2f|%5c|%25|;/i.test(wanted.pathname)) return false;
  const [base, path] = [folderOf(allowed), folderOf(wanted)];
  return use === "prometheus" ? path === base && !/[?#]/.test(wanted.href) : path.startsWith(base);
}

function folderOf({ pathname }: URL): string {
  return pathname.endsWith("/") ? pathname : `${pathname}/`;
}
