import { readFileSync } from "node:fs";

/** The bit of each capability, as in linux/capability.h. */
const BITS = { NET_ADMIN: 12n, SYS_ADMIN: 21n };

/** Whether this process has a capability, which even root may lack in a container. It works only on Linux. */
export function hasCapability(name: keyof typeof BITS): boolean {
  const effective = /^CapEff:\s*(\w+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
  return (BigInt(`0x${effective}`) & (1n << BITS[name])) !== 0n;
}
