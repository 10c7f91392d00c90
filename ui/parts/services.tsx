import type { ServiceRegistration } from "#core/model";
import { Empty } from "../design/layout.tsx";
import { Status } from "../design/status.tsx";
import { addressText, IdLink } from "../design/text.tsx";
import { useRegion } from "../state/app.ts";
import { allocationHref } from "../state/links.ts";
import type { Live } from "../state/store.ts";
import { List } from "./loaded.tsx";

export const SERVICES_ADVICE =
  'A `service` block with `provider = "nomad"` appears here while its allocation runs. Consul lists the other services.';

export function ServiceInstances({ live }: { readonly live: Live<ServiceRegistration> }) {
  const region = useRegion();
  const statusOf = ({ notReady }: ServiceRegistration): string => (notReady ? "unhealthy" : "ready");
  const addressOf = ({ address, port }: ServiceRegistration): string => addressText(address, port);
  return (
    <List
      label="Instances"
      live={live}
      rows={live.rows}
      keyOf={({ id }) => id}
      empty={<Empty icon="plug" title="No instance is registered." advice={SERVICES_ADVICE} />}
      columns={[
        { title: "Service", value: ({ serviceName }) => serviceName },
        { title: "Status", width: 13, value: statusOf, cell: (row) => <Status word={statusOf(row)} /> },
        {
          title: "Reason",
          cell: ({ notReady, allocId }) =>
            notReady && <a href={allocationHref(allocId, region)}>A check does not pass</a>,
        },
        { title: "Address", value: addressOf, cell: (row) => <code>{addressOf(row)}</code> },
        { title: "Tags", value: ({ tags }) => tags?.join(", ") ?? "" },
        {
          title: "Allocation",
          width: 11,
          value: ({ allocId }) => allocId,
          cell: ({ allocId }) => <IdLink id={allocId} href={allocationHref(allocId, region)} />,
        },
      ]}
    />
  );
}
