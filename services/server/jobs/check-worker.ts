/** The process that checks large jobs. It answers one request at a time. checker.ts limits its time and memory. */
import { randomUUID } from "node:crypto";
import { answerRequests } from "#integrations/worker-process";
import { type CheckRequest, checkText } from "./check-text.ts";

answerRequests((request: CheckRequest) => checkText(request, randomUUID));
