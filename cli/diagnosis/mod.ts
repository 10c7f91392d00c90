/** Answers questions about the process of an agent: its log, its machine and its profiles. See docs/diagnosis.md. */
export { AgentLog } from "./agent-log.ts";
export { clientState } from "./client-state.ts";
export { type Diagnose, type DiagnosisOptions, diagnosisOf } from "./diagnosis.ts";
export { LogFile } from "./log-file.ts";
