import { getSystemErrorName } from "node:util";

export function systemError(call: string, negativeErrno: number): NodeJS.ErrnoException {
  const code = getSystemErrorName(negativeErrno);
  return Object.assign(new Error(`${call}: ${code}`), { code, errno: negativeErrno, syscall: call });
}
