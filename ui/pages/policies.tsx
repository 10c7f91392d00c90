import { AclPolicy, AclPolicyStub, AclRole, AdmissionPolicy, AdmissionPolicyStub } from "#core/model";
import { Empty, Page, Panel } from "../design/layout.tsx";
import { List, Loaded } from "../parts/loaded.tsx";
import { useApp, useParameter } from "../state/app.ts";
import { pageHref } from "../state/links.ts";
import { useLive } from "../state/live.ts";

export const NO_ACCESS_CONTROL = (
  <Empty
    icon="lock"
    title="Access control is off."
    advice="Everybody who reaches an agent may do everything. Turn it on with `acl { enabled = true }`."
  />
);

export function PolicyLinks({ names }: { readonly names: readonly string[] | null | undefined }) {
  return (
    <>
      {names?.map((name, at) => (
        <span key={name}>
          {at > 0 && ", "}
          <a href={pageHref("policies", "", { name })}>{name}</a>
        </span>
      ))}
    </>
  );
}

export function PoliciesPage() {
  const [{ session }, [name], [admission]] = [useApp(), useParameter("name"), useParameter("admission")];
  const { kind } = session.identity.value;
  const rules = useLive("acl.policy.read", AclPolicy, { params: { name }, isSkipped: name === "" });
  const conditions = useLive("admission.policy.read", AdmissionPolicy, {
    params: { name: admission },
    isSkipped: admission === "",
  });
  const missing = <Empty icon="shield" title="There is no such policy." />;
  return (
    <Page title="Policies">
      {name && (
        <Panel title={`Rules of ${name}`}>
          <Loaded live={rules} empty={missing}>
            {(found) => <pre class="text">{found.rules.trim()}</pre>}
          </Loaded>
        </Panel>
      )}
      {admission && (
        <Panel title={`Rules of ${admission}`}>
          <Loaded live={conditions} empty={missing}>
            {(found) => <pre class="text">{found.policy.trim()}</pre>}
          </Loaded>
        </Panel>
      )}
      {kind === "unchecked" ? (
        <Panel title="Access policies">{NO_ACCESS_CONTROL}</Panel>
      ) : (
        kind !== "unknown" && <AccessPolicies />
      )}
      {session.may("admission.policies.list") && <AdmissionPolicies />}
    </Page>
  );
}

function AccessPolicies() {
  const [policies, roles] = [useLive("acl.policies.list", AclPolicyStub), useLive("acl.roles.list", AclRole)];
  return (
    <>
      <List
        label="Access policies"
        live={policies}
        rows={policies.rows}
        keyOf={({ name }) => name}
        empty={<Empty icon="shield" title="There are no policies." advice="`drover acl policy apply` creates one." />}
        columns={[
          { title: "Policy", width: 30, value: ({ name }) => name, cell: ({ name }) => <PolicyLinks names={[name]} /> },
          { title: "Description", value: ({ description }) => description },
          {
            title: "Given to tasks of",
            width: 30,
            value: ({ jobAcl }) =>
              Object.values(jobAcl ?? {})
                .filter(Boolean)
                .join(" / "),
          },
        ]}
      />
      <List
        label="Roles"
        parameter="role"
        live={roles}
        rows={roles.rows}
        keyOf={({ id }) => id}
        empty={
          <Empty
            icon="user"
            title="There are no roles."
            advice="A role is a set of policies. `drover acl role create` makes one."
          />
        }
        columns={[
          { title: "Role", width: 30, value: ({ name }) => name },
          { title: "Description", value: ({ description }) => description },
          {
            title: "Policies",
            width: 30,
            cell: (role) => <PolicyLinks names={role.policies?.map(({ name }) => name)} />,
          },
        ]}
      />
    </>
  );
}

function AdmissionPolicies() {
  const live = useLive("admission.policies.list", AdmissionPolicyStub);
  return (
    <List
      label="Admission policies"
      parameter="level"
      live={live}
      rows={live.rows}
      keyOf={({ name }) => name}
      empty={
        <Empty
          icon="shield"
          title="There are no admission policies."
          advice="They say which jobs may be submitted. `drover policy init` writes an example."
        />
      }
      columns={[
        {
          title: "Policy",
          width: 30,
          value: ({ name }) => name,
          cell: ({ name }) => <a href={pageHref("policies", "", { admission: name })}>{name}</a>,
        },
        { title: "Description", value: ({ description }) => description },
        { title: "Level", width: 16, value: ({ enforcementLevel }) => enforcementLevel },
        { title: "Namespaces", width: 20, value: ({ namespaces }) => namespaces?.join(", ") || "all" },
      ]}
    />
  );
}
