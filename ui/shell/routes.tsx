import type { ComponentChildren, ComponentType } from "preact";
import type { EndpointName } from "#core/api";
import type { IconName } from "../design/icon.tsx";
import { Empty, Page, Panel } from "../design/layout.tsx";
import { AllocationPage, AllocationsPage } from "../pages/allocation.tsx";
import { EvaluationsPage } from "../pages/evaluations.tsx";
import { RegionsPage, ReplicationPage, ServersPage } from "../pages/federation.tsx";
import { JobPage, jobTabs, loadEditor } from "../pages/job.tsx";
import { JobsPage } from "../pages/jobs.tsx";
import { NodePage } from "../pages/node.tsx";
import { NodesPage } from "../pages/nodes.tsx";
import { OverviewPage } from "../pages/overview.tsx";
import { PoliciesPage } from "../pages/policies.tsx";
import { QuotasPage } from "../pages/quotas.tsx";
import { ServicePage, ServicesPage } from "../pages/services.tsx";
import { SignInPage, TokensPage } from "../pages/tokens.tsx";
import { VariablePage, VariablesPage } from "../pages/variables.tsx";
import { VolumesPage } from "../pages/volumes.tsx";
import { Lazy, RegionChoice } from "../parts/loaded.tsx";
import { type JobName, pageHref } from "../state/links.ts";

const ID_LENGTH = 36;

/** A page of the navigation. It is offered only to callers who may use the endpoint `needs`. */
export interface Section {
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  readonly Page: ComponentType;
  readonly needs?: EndpointName;
}

export const sectionGroups: readonly (readonly Section[])[] = [
  [
    { path: "", title: "Overview", icon: "pulse", Page: OverviewPage },
    { path: "jobs", title: "Jobs", icon: "box", Page: JobsPage, needs: "jobs.list" },
    { path: "allocations", title: "Allocations", icon: "grid", Page: AllocationsPage, needs: "allocations.list" },
    { path: "services", title: "Services", icon: "plug", Page: ServicesPage, needs: "services.list" },
    { path: "evaluations", title: "Evaluations", icon: "list", Page: EvaluationsPage, needs: "evaluations.list" },
  ],
  [
    { path: "clients", title: "Nodes", icon: "chip", Page: NodesPage, needs: "nodes.list" },
    { path: "volumes", title: "Volumes", icon: "disk", Page: VolumesPage, needs: "volumes.list" },
    { path: "servers", title: "Servers", icon: "server", Page: ServersPage, needs: "agent.members" },
    { path: "regions", title: "Regions", icon: "globe", Page: RegionsPage },
    { path: "replication", title: "Replication", icon: "copy", Page: ReplicationPage, needs: "replication.status" },
  ],
  [
    { path: "variables", title: "Variables", icon: "braces", Page: VariablesPage, needs: "variables.list" },
    { path: "quotas", title: "Quotas", icon: "gauge", Page: QuotasPage },
    { path: "policies", title: "Policies", icon: "shield", Page: PoliciesPage },
    { path: "tokens", title: "Tokens", icon: "key", Page: TokensPage, needs: "acl.tokens.list" },
  ],
];

/** Other names for sections, most of which come from Nomad's web UI. */
const aliases = new Map([
  ["nodes", "clients"],
  ["topology", "clients"],
  ["storage", "volumes"],
  ["csi", "volumes"],
]);

export interface Route {
  readonly section: string;
  /** Identifies the object that the page shows. A page keeps its state while this stays the same. */
  readonly subject: string;
  readonly page: ComponentChildren;
}

export function routeOf({ pathname, searchParams }: URL): Route {
  const [first = "", ...rest] = pathname.split("/").slice(2).filter(Boolean);
  const section = aliases.get(first) ?? first;
  const route = (page: ComponentChildren, subject = rest): Route => ({
    section,
    subject: [section, ...subject].join("/"),
    page,
  });
  const [id = "", tab = ""] = rest.map(decoded);
  const Section = sectionGroups.flat().find(({ path }) => path === section)?.Page;
  if (Section && (id === "" || section === "volumes" || section === "servers")) return route(<Section />);
  if (section === "jobs" && rest.join() === "run") return route(<RunPage />);
  if (section === "jobs") {
    const last = rest.length > 1 && jobTabs.includes(rest.at(-1) ?? "") ? rest.at(-1) : undefined;
    const name = last ? rest.slice(0, -1) : rest;
    return route(<JobPage name={nameOf(name, searchParams)} tab={last ?? ""} />, name);
  }
  if (["allocations", "clients"].includes(section) && id.length !== ID_LENGTH) return route(<IncompleteIdPage />);
  if (section === "allocations")
    return route(<AllocationPage id={id} tab={["logs", "files", "fs", "terminal"].includes(tab) ? tab : ""} />, [id]);
  if (section === "clients") return route(<NodePage id={id} />);
  if (section === "services") return route(<ServicePage name={id} />);
  if (section === "variables" && id === "var") {
    const { namespace, id: path } = nameOf(rest.slice(1), searchParams);
    return route(path === "" ? <VariablesPage /> : <VariablePage namespace={namespace} path={path} />);
  }
  return route(section === "settings" ? <SignInPage /> : <NotFoundPage />);
}

/** Reads `NAME@NAMESPACE`. The name may contain slashes, and an at sign of its own is escaped. */
function nameOf(segments: readonly string[], query: URLSearchParams): JobName {
  const [, name = "", namespace] = /^(.*?)(?:@([\w-]+))?$/.exec(segments.join("/")) ?? [];
  return { id: decoded(name), namespace: namespace ?? (query.get("namespace") || "default") };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function RunPage() {
  return (
    <Page title="Run a job" crumbs={<a href={pageHref("jobs")}>Jobs</a>} actions={<RegionChoice />}>
      <Lazy load={loadEditor} props={{ job: undefined }} />
    </Page>
  );
}

function IncompleteIdPage() {
  return (
    <NotFoundPage
      title="This address does not contain a full ID."
      advice="Press `Ctrl K` to search by name, or by the first characters of an ID."
    />
  );
}

function NotFoundPage({
  title = "The UI has no page at this address.",
  advice = "Press `Ctrl K` to search for a job, a node or a page.",
}) {
  return (
    <Page title="Not found">
      <Panel>
        <Empty icon="search" title={title} advice={advice} />
      </Panel>
    </Page>
  );
}
