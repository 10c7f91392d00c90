/**
 * Answers questions about the process of an agent: its log, its machine and its profiles. It also writes debug bundles.
 * See docs/diagnosis.md.
 */
export { AgentLog } from "./agent-log.ts";
export { Bundle } from "./bundle.ts";
export { clientState } from "./client-state.ts";
export { type Diagnose, type DiagnosisOptions, diagnosisOf } from "./diagnosis.ts";
export { LogFile } from "./log-file.ts";
export { redactFreeForm, withoutPayloads } from "./redact.ts";
