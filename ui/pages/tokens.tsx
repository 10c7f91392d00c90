import { useEffect, useState } from "preact/hooks";
import { type Failure, type Result, shortId } from "#core/base";
import { AclTokenStub, AuthMethodStub } from "#core/model";
import { Copyable, Field } from "../design/controls.tsx";
import { Empty, Facts, Name, Notice, Page, Panel, Tag } from "../design/layout.tsx";
import { Ago } from "../design/text.tsx";
import { Actions } from "../parts/action.tsx";
import { FailureNotice, List, RegionChoice } from "../parts/loaded.tsx";
import type { Action } from "../state/action.ts";
import { useApp, useParameter, useRegion } from "../state/app.ts";
import { useLive } from "../state/live.ts";
import { beginOidc, signInWithToken } from "../state/sign-in.ts";
import { NO_ACCESS_CONTROL, PolicyLinks } from "./policies.tsx";

function Rights({ token: { type, policies, roles } }: { readonly token: AclTokenStub }) {
  if (type === "management") return <>everything</>;
  return (
    <>
      <PolicyLinks names={policies} />{" "}
      {roles?.map(({ name }) => (
        <Tag key={name}>role {name}</Tag>
      ))}
    </>
  );
}

function Expiry({ token: { expirationTimeMs } }: { readonly token: AclTokenStub }) {
  return expirationTimeMs ? <Ago timeMs={expirationTimeMs} /> : <span class="muted">never</span>;
}

export function TokensPage() {
  const [{ session }, region, [secret, setSecret]] = [useApp(), useRegion(), useState("")];
  const { kind, token: own } = session.identity.value;
  const live = useLive("acl.tokens.list", AclTokenStub, { isSkipped: kind === "unchecked" });
  // The secret of a new token must not stay on the page after its creator has signed out in another tab.
  useEffect(() => setSecret(""), [session.secret.value]);
  if (kind === "unchecked")
    return (
      <Page title="Tokens">
        <Panel>{NO_ACCESS_CONTROL}</Panel>
      </Page>
    );
  return (
    <Page
      title="Tokens"
      actions={
        <>
          <RegionChoice />
          <Actions of={[create(region, setSecret)]} />
        </>
      }
    >
      {secret && (
        <Notice tone="good">
          <p>This is the secret of the new token. Give it to its user.</p>
          <Copyable label="the secret" text={secret} />
        </Notice>
      )}
      <List
        label="All tokens"
        live={live}
        rows={live.rows}
        keyOf={({ accessorId }) => accessorId}
        empty={<Empty icon="key" title="There are no tokens." />}
        columns={[
          {
            title: "Name",
            value: ({ name }) => name,
            cell: ({ name, accessorId }) => <Name name={name} tag={accessorId === own?.accessorId && "you"} />,
          },
          {
            title: "Accessor",
            width: 11,
            value: ({ accessorId }) => accessorId,
            cell: ({ accessorId }) => <code title={accessorId}>{shortId(accessorId)}</code>,
          },
          {
            title: "Allows",
            value: ({ type, policies }) => `${type} ${policies?.join(" ") ?? ""}`,
            cell: (token) => <Rights token={token} />,
          },
          { title: "Valid in", width: 12, value: (token) => (token.global ? "all regions" : "this region") },
          {
            title: "Expires",
            width: 12,
            value: ({ expirationTimeMs }) => expirationTimeMs ?? Infinity,
            cell: (token) => <Expiry token={token} />,
          },
          {
            title: "Actions",
            width: 10,
            isRight: true,
            cell: (token) => <Actions of={[token.accessorId !== own?.accessorId && remove(token, region)]} />,
          },
        ]}
      />
    </Page>
  );
}

export function SignInPage() {
  const { session } = useApp();
  const { kind, token } = session.identity.value;
  if (kind === "unchecked")
    return (
      <Page title="Sign in">
        <Panel>{NO_ACCESS_CONTROL}</Panel>
      </Page>
    );
  // A stored token must be removable even if the agent refuses it or does not answer.
  const signOut = session.secret.value !== "" && (
    <button type="button" class="button" onClick={() => session.use("")}>
      Sign out
    </button>
  );
  if (kind !== "token" || !token)
    return (
      <Page title="Sign in" actions={signOut}>
        <SignInForm />
      </Page>
    );
  return (
    <Page title="Your token" actions={signOut}>
      <Panel>
        <Facts
          of={[
            ["Name", token.name],
            ["Accessor", <code>{token.accessorId}</code>],
            ["Allows", <Rights token={token} />],
            ["Valid in", token.global ? "all regions" : "this region only"],
            ["Expires", <Expiry token={token} />],
          ]}
        />
      </Panel>
    </Page>
  );
}

function SignInForm() {
  const [app, [named], [secret, setSecret]] = [useApp(), useParameter("next"), useState("")];
  const next = named.startsWith("/ui/") ? named : "/ui/";
  const isSkipped = app.session.identity.value.kind === "unknown";
  const methods = useLive("acl.auth-methods.list", AuthMethodStub, { isSkipped }).rows.filter(
    ({ type }) => type === "OIDC",
  );
  const report = (result: Result<void>): Failure | undefined =>
    (app.signInFailure.value = result.ok ? undefined : result.failure);
  const submit = (event: Event): void => {
    event.preventDefault();
    void signInWithToken(app, secret.trim()).then((result) => report(result) ?? app.router.go(next));
  };
  return (
    <div class="stack narrow">
      <FailureNotice failure={app.signInFailure.value} />
      {methods.length > 0 && (
        <Panel title="With your account">
          <div class="row padded">
            {methods.map(({ name }) => (
              <button
                key={name}
                type="button"
                class="button primary"
                onClick={() => void beginOidc(app, name, next).then(report)}
              >
                Sign in with {name}
              </button>
            ))}
          </div>
        </Panel>
      )}
      <Panel title="With a token">
        <form class="stack padded" onSubmit={submit}>
          <Field
            type="password"
            label="Secret ID"
            value={secret}
            change={setSecret}
            help="The token stays in this browser until you sign out."
          />
          <div class="row">
            <button type="submit" class={methods.length > 0 ? "button" : "button primary"}>
              Sign in
            </button>
            <p class="muted">
              or run <code>drover ui -authenticate</code>
            </p>
          </div>
        </form>
      </Panel>
    </div>
  );
}

function create(region: string, show: (secret: string) => void): Action {
  const namesIn = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);
  return {
    label: "Create",
    title: "Create a token",
    endpoint: "acl.token.create",
    region,
    emphasis: "primary",
    fields: [
      { name: "name", label: "Name", type: "text" },
      { name: "policies", label: "Policies", type: "text", help: "Separate their names with commas." },
      {
        name: "ttl",
        label: "Lifetime",
        type: "text",
        isOptional: true,
        help: "Enter a duration such as 8h. Without one, the token never expires.",
      },
      { name: "global", label: "Valid in all regions", type: "checkbox" },
    ],
    effect: () => "The new token allows what its policies allow. Its secret is shown afterwards.",
    command: (values) => [
      "acl token create",
      [
        `-name=${values("name")}`,
        ...namesIn(values("policies")).map((name) => `-policy=${name}`),
        values("ttl") && `-ttl=${values("ttl")}`,
        values("global") && "-global",
      ],
    ],
    async run(values, call) {
      const body = {
        Name: values("name"),
        Type: "client",
        Policies: namesIn(values("policies")),
        Global: values("global") !== "",
        ExpirationTTL: values("ttl") || undefined,
      };
      const created = await call({ body });
      if (created.ok) show((JSON.parse(created.value.body) as { SecretID: string }).SecretID);
      return created;
    },
    done: "The token has been created.",
  };
}

function remove({ accessorId: id, name }: AclTokenStub, region: string): Action {
  return {
    label: "Delete",
    title: `Delete token ${name || shortId(id)}`,
    endpoint: "acl.token.delete",
    region,
    emphasis: "danger",
    effect: () => "The token stops working at once, also for requests that are still open.",
    command: () => ["acl token delete", [], id],
    run: (_values, call) => call({ params: { id } }),
    done: "The token has been deleted.",
  };
}
