import { err } from "#core/base";
import type { Transport } from "#integrations/consul";

/** Lets Ctrl-C stop a split until its first write. After that, the split must finish or take back what it has written. */
export function interruptible(transport: Transport, signal: AbortSignal): Transport {
  const refusal = err("cancelled", "the command was interrupted, and nothing was changed");
  let hasWritten = false;
  return {
    async send(request) {
      if (!hasWritten && signal.aborted) return refusal;
      hasWritten ||= request.method !== "GET";
      if (hasWritten) return transport.send(request);
      const answer = await transport.send({ ...request, signal });
      return signal.aborted ? refusal : answer;
    },
    close: () => transport.close(),
  };
}
