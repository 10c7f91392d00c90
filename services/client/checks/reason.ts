import { meansNodeTrouble } from "#core/base";
import type { CheckAnswer, Probe } from "#core/discovery";

const reasons: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connect: connection refused"],
  ["ECONNRESET", "read: connection reset by peer"],
  ["EHOSTUNREACH", "connect: no route to host"],
  ["ENETUNREACH", "connect: network is unreachable"],
  ["ABORT_ERR", "i/o timeout"],
]);

export function socketAddress(address: string, port: number): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Says why a check could not reach its service, worded as in Nomad's API. */
export function unreached({ code = "", message }: NodeJS.ErrnoException, { address, port }: Probe): CheckAnswer {
  const output = `dial tcp ${socketAddress(address, port)}: ${reasons.get(code) ?? message}`;
  return { isPassing: false, statusCode: 0, output, ...(meansNodeTrouble(code) && { isInconclusive: true }) };
}
