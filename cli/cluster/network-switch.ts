import { Socket as UdpSocket } from "node:dgram";
import { Server, Socket } from "node:net";

/**
 * Returns a function that blocks all traffic of this process from and to some ports. A firewall would need root, and a
 * proxy could not tell the agents apart, because they share one address. So this wraps Node's sockets instead.
 */
export function installNetworkSwitch(): (ports: readonly number[]) => void {
  let blocked: readonly number[] = [];
  const open = new Map<Socket, number>();
  const admit = (socket: Socket, port: number): boolean => {
    if (blocked.includes(port)) return false;
    if (!open.has(socket)) socket.once("close", () => open.delete(socket));
    open.set(socket, port);
    return true;
  };
  intercept(Socket.prototype, "connect", (socket, call) => admit(socket, portOf(call)) || refuse(socket));
  intercept(Server.prototype, "emit", (_server, [event, socket]) => {
    if (event !== "connection" || !(socket instanceof Socket) || admit(socket, socket.localPort ?? 0)) return true;
    socket.destroy();
    return false;
  });
  intercept(
    UdpSocket.prototype,
    "emit",
    (socket, [event]) => event !== "message" || !blocked.includes(socket.address().port),
  );
  intercept(UdpSocket.prototype, "send", (_socket, [, port]) => !blocked.includes(Number(port)));
  return (ports) => {
    blocked = ports;
    for (const [socket, port] of open) if (blocked.includes(port)) socket.destroy();
  };
}

/** Patches a method, so that it runs only if `isAllowed` returns true. */
function intercept<T>(prototype: T, name: keyof T, isAllowed: (self: T, call: unknown[]) => boolean): void {
  const original = prototype[name] as (...call: unknown[]) => unknown;
  prototype[name] = function (this: T, ...call: unknown[]) {
    return isAllowed(this, call) ? original.apply(this, call) : this;
  } as T[keyof T];
}

/** Finds the port in the arguments of `connect`, which takes a port or options. Node itself wraps them in an array. */
function portOf(call: unknown[]): number {
  const [target] = call.flat();
  return Number(typeof target === "object" ? (target as { readonly port?: unknown }).port : target);
}

function refuse(socket: Socket): false {
  Object.assign(socket, { connecting: true });
  setImmediate(() => socket.destroy(new Error("the network is cut by `drover cluster cut`")));
  return false;
}
