/** Says how to end a run: it gets `signal`, and SIGKILL if it still runs after `timeoutMs`. */
export interface KillRule {
  /** If this is undefined, the driver's default signal is used. */
  readonly signal: string | undefined;
  readonly timeoutMs: number;
}

export type KillRuleOf = (runId: string) => KillRule;
