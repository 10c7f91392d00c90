import type { ApiResponse } from "#core/api";
import { err, failure, ok, type Result } from "#core/base";
import { AclToken, AuthMethodStub } from "#core/model";
import { tokenText } from "#cli/render";
import { type Command, type Context, fail, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";
import { signInWithBrowser } from "./browser.ts";

export const command: Command = {
  path: ["login"],
  summary: "Login to Nomad using an auth method",
  usage: "[options]",
  help: `Signs in with an identity provider and prints a new ACL token. An OIDC method opens your
browser. A JWT method needs -login-token. To use the token in your shell:

  export DROVER_TOKEN=$(drover login -t '{{.SecretID}}')`,
  usesApi: true,
  flags: [
    {
      name: "method",
      type: "text",
      value: "name",
      help: "The auth method. Without this option, the default method is used.",
    },
    { name: "type", type: "text", value: "type", help: "Considers only methods of this type, OIDC or JWT." },
    {
      name: "login-token",
      type: "text",
      value: "jwt",
      help: "The token for a JWT method. Use - to read it from standard input.",
    },
    {
      name: "oidc-callback-addr",
      type: "text",
      value: "host:port",
      help: "The address to which the browser returns. Default localhost:4649.",
    },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const methods = await context.api.list("acl.auth-methods.list", AuthMethodStub);
  if (!methods.ok) return fail(context, "Error listing ACL auth methods: ", methods.failure);
  const method = chooseMethod(context, methods.value);
  if (!method.ok) return fail(context, "", method.failure);
  const { name, type } = method.value;
  if (type === "JWT" && !context.flags.text("login-token"))
    return fail(context, "", failure("invalid", "You need to provide a login token.", { hint: "add -login-token" }));
  const answer = await (type === "JWT" ? signInWithToken : signInWithBrowser)(context, name);
  return showAnswer(context, answer, "Error performing login: ", {
    decode: (response) => context.api.objectOf(response, AclToken),
    text: (token) => `Successfully logged in via ${type} and ${name}\n\n${tokenText(token)}`,
  });
}

function chooseMethod({ flags, program }: Context, methods: readonly AuthMethodStub[]): Result<AuthMethodStub> {
  const [name, type] = [flags.text("method"), flags.text("type")?.toUpperCase()];
  const found = methods.find(
    (method) => (name ? method.name === name : method.default) && (!type || method.type === type),
  );
  if (found) return ok(found);
  const message = name
    ? `Error: method ${name} not found in the state store.`
    : "Must specify an auth method name, no default found";
  return err("not_found", message, { hint: `\`${program} acl auth-method list\` shows the methods` });
}

async function signInWithToken({ api, flags, io }: Context, name: string): Promise<Result<ApiResponse>> {
  const option = flags.text("login-token");
  const token = option === "-" ? (await io.readAll()).trim() : option;
  return api.call("acl.login", { body: JSON.stringify({ AuthMethodName: name, LoginToken: token }) });
}
