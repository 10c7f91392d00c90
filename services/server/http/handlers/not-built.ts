import { notBuiltEndpoints } from "#core/api";
import { text } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

function refuse(path: string): Handler {
  return ({ method, params }) =>
    text(`this version does not support ${method} ${path.replace(":id+", () => params["id"] ?? "")}`, 501);
}

export const notBuiltHandlers = Object.fromEntries(
  Object.entries(notBuiltEndpoints).map(([name, { path }]) => [name, refuse(path)]),
) as Handlers<keyof typeof notBuiltEndpoints>;
