/** Decides which services an allocation offers and whether they work, and answers questions about their instances. */
export { type Check, checksOf, type Probe, restartOf } from "./check.ts";
export {
  afterAnswer,
  type CheckAnswer,
  type CheckState,
  isRestartDue,
  newCheckState,
  nextCheckMs,
} from "./check-state.ts";
export { type Choice, parseChoice } from "./choose.ts";
export { isDeclaredService, type OfferingFacts } from "./declared.ts";
export {
  answerDns,
  DNS_INSTANCES_MAX,
  type DnsAnswer,
  type DnsInstance,
  type DnsQuestion,
  type DnsRecord,
  serviceAskedFor,
} from "./dns-answer.ts";
export { type OfferedFrom, offeredServices, placeOf, serviceKey } from "./offered.ts";
export { isProxyUseless, type Serving, servingNow } from "./serving.ts";
export { fitsPattern, patternMaker } from "./text-pattern.ts";
