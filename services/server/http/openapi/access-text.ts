import type { Access, NamespaceAccess } from "#core/api";

const places: Readonly<Record<NamespaceAccess["source"], string>> = {
  query: "in the namespace",
  list: "in the namespace",
  rows: "in the namespace of each row that is shown",
  job: "in the namespace of the job",
  volume: "in the namespace of the volume",
  allocation: "in the namespace of the allocation",
  evaluation: "in the namespace of the evaluation",
  deployment: "in the namespace of the deployment",
  timeline: "in the namespace of the timeline",
  "scaling-policy": "in the namespace of the scaling policy",
};

/** Says in Markdown which permission an endpoint needs. Capabilities are the only words in backquotes. */
export function accessText(access: Access): string {
  switch (access.scope) {
    case "none":
      return "no token";
    case "caller":
      return "no capability, but the answer has only what the caller may see";
    case "management":
      return "a management token";
    case "named-namespace":
      return "any capability in the namespace that the path names";
    case "registration":
      return "a management token while the scheduler configuration rejects registrations";
    case "task-isolation":
      return "`alloc-node-exec` if the task is not isolated from its node";
    case "topics":
      return "the permission to read each topic";
    case "namespace":
      return `${access.anyOf.map((needed) => `\`${[needed].flat().join("` with `")}\``).join(" or ")} ${places[access.source]}`;
    case "region":
      return `\`${access.capability}\``;
    case "node_pool":
      return `\`${access.capability}\` on the node pool`;
    case "variable":
      return `\`${access.capability}\` on the path of the variable`;
    case "all":
      return access.of.map(accessText).join(", and ");
    case "by-query":
      return `${accessText(access.choices[0])}; depending on the parameter "${decidingName(access)}", ${accessText(access.choices[1])}`;
  }
}

/** Returns the name of the query parameter on which an access rule depends, by recording which one `choose` reads. */
function decidingName({ choose }: Extract<Access, { scope: "by-query" }>): string {
  let asked = "";
  choose((name) => void (asked = name));
  return asked;
}

/** Whether the parameter `namespace` matters for an endpoint with this access. */
export function usesNamespace(access: Access): boolean {
  if (access.scope === "all") return access.of.some(usesNamespace);
  if (access.scope === "by-query") return access.choices.some(usesNamespace);
  if (access.scope === "namespace") return ["query", "list", "rows", "job", "volume"].includes(access.source);
  return access.scope === "variable" || access.scope === "topics";
}
