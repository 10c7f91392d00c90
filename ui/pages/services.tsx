import { useMemo } from "preact/hooks";
import { NamespaceServices, ServiceRegistration } from "#core/model";
import { Empty, Page } from "../design/layout.tsx";
import { List, RegionChoice } from "../parts/loaded.tsx";
import { ServiceInstances, SERVICES_ADVICE } from "../parts/services.tsx";
import { useParameter, useRegion } from "../state/app.ts";
import { pageHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

export function ServicesPage() {
  const region = useRegion();
  const live = useLive("services.list", NamespaceServices, { query: { namespace: "*" } });
  const rows = useMemo(
    () =>
      live.rows.flatMap(({ namespace, services }) => (services ?? []).map((service) => ({ ...service, namespace }))),
    [live],
  );
  const hrefOf = ({ serviceName, namespace }: (typeof rows)[number]): string =>
    pageHref(`services/${encodeURIComponent(serviceName)}`, region, { namespace });
  return (
    <Page title="Services" actions={<RegionChoice />}>
      <List
        label="All services"
        live={live}
        rows={rows}
        keyOf={hrefOf}
        empty={<Empty icon="plug" title="No service is registered." advice={SERVICES_ADVICE} />}
        columns={[
          {
            title: "Service",
            value: ({ serviceName }) => serviceName,
            cell: (row) => (
              <a class="name" href={hrefOf(row)}>
                {row.serviceName}
              </a>
            ),
          },
          { title: "Namespace", value: ({ namespace }) => namespace },
          { title: "Tags", value: ({ tags }) => tags?.join(", ") ?? "" },
        ]}
      />
    </Page>
  );
}

export function ServicePage({ name }: { readonly name: string }) {
  const [region, [namespace]] = [useRegion(), useParameter("namespace")];
  const live = useLive("service.read", ServiceRegistration, { params: { name }, query: { namespace } });
  return (
    <Page title={name} crumbs={<a href={pageHref("services", region)}>Services</a>}>
      <ServiceInstances live={live} />
    </Page>
  );
}
