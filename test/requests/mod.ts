/** Sends generated requests to a real server, and compares answers with the description of the API. */
export { AnswerSchemas } from "./answer-schemas.ts";
export { fuzzRequests } from "./fuzz.ts";
export { LocalAgent } from "./local-agent.ts";
