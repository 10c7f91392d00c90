/** The process that parses the text of jobs. It answers one request at a time. parser.ts limits its time and memory. */
import { answerRequests } from "#integrations/worker-process";
import { parseText } from "./parse-text.ts";

answerRequests(parseText);
