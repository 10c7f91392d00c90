/** The process that compares large jobs. It answers one request at a time. comparer.ts limits its time and memory. */
import { answerRequests } from "#integrations/worker-process";
import { compareText } from "./compare-text.ts";

answerRequests(compareText);
