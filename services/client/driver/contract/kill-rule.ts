/** Says how to end a run: it gets `signal`, and SIGKILL if it still runs after `timeoutMs`. */
export interface KillRule {
  /** Undefined stands for the default of the driver. */
  readonly signal: string | undefined;
  readonly timeoutMs: number;
}

export type KillRuleOf = (runId: string) => KillRule;
