import { permissionDenied } from "#core/acl";
import { notBuiltEndpoints } from "#core/api";
import { failed, text } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

function refuse(path: string): Handler {
  return ({ method, params }) =>
    text(`this version does not support ${method} ${path.replace(":id+", () => params["id"] ?? "")}`, 501);
}

/** These endpoints reveal details of the machine, so an agent without access control must allow them explicitly. */
const DEBUGGING = new Set(["agent.host", "agent.profile"]);
const DEBUGGING_IS_OFF = permissionDenied("this endpoint needs access control or enable_debug, and is not built yet");

function ifDebugging(handler: Handler): Handler {
  return (request, ports) =>
    ports.aclEnabled || ports.allowsDebugging ? handler(request, ports) : failed(DEBUGGING_IS_OFF);
}

export const notBuiltHandlers = Object.fromEntries(
  Object.entries(notBuiltEndpoints).map(([name, { path }]) => [
    name,
    DEBUGGING.has(name) ? ifDebugging(refuse(path)) : refuse(path),
  ]),
) as Handlers<keyof typeof notBuiltEndpoints>;
