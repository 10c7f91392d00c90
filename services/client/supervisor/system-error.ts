import { getSystemErrorName } from "node:util";

export function systemError(call: string, negated: number): NodeJS.ErrnoException {
  const code = getSystemErrorName(negated);
  return Object.assign(new Error(`${call}: ${code}`), { code, errno: negated, syscall: call });
}
