import type { Meaning, Meanings } from "./markdown.ts";

const usually = (value: string | number, meaning: string): Meaning => [meaning, `\`${value}\``];
const HEADERS = "Further headers of the request. Everybody who may read the job sees them.";

/** The meanings of the `progressive` block and of the blocks inside it. */
export const progressiveMeanings: Readonly<Record<string, Meanings>> = {
  progressive: {
    "": "Moves the traffic of a service to the new version [in steps](../../progressive-delivery.md), and judges each step.",
    service: "The service whose traffic moves. It is needed only if several services of the group have a sidecar.",
    steps: usually("[5, 25, 50, 100]", "The shares of the new version, in per cent. The last one must be 100."),
    interval: "The time between two verdicts.",
    warm_up: "The time at the beginning of each step in which nothing is measured.",
    max_hold: "A step that is still inconclusive after this time fails the deployment.",
    failed_checks: usually(0, "The number of failed verdicts that the deployment tolerates."),
    max_errors: "The new version is bad if its error rate is this many percentage points above that of the baseline.",
    max_p99: "The new version is bad if its 99th percentile of latency is above this time.",
    caller_namespaces: "The other namespaces whose proxies are trusted to measure the versions. `*` stands for all.",
    gates: "The steps that wait for `drover deployment approve`.",
  },
  testers: {
    "": "Sends the requests with a header or a cookie to the new version, whatever its share is.",
    header: "The name of the header.",
    cookie: "The name of the cookie.",
    value: "The value that it must have. By default, any value matches.",
  },
  mirror: {
    "": "Sends copies of requests to the new version, until that gets all requests.",
    percent: "The share of the requests that are copied.",
  },
  "progressive-check": {
    "": "A further check that each step must pass. It contains a `prometheus` or a `web` block.",
    interval: "The time between two runs. By default, it is the interval of the steps.",
    timeout: "The time limit of one run. By default, it is 10 seconds or the interval, whichever is shorter.",
    failed_checks: usually(0, "The number of failed runs that the deployment tolerates."),
  },
  prometheus: {
    "": "Passes if every sample of an instant query is within the limits.",
    address: "The URL of Prometheus. The servers must allow it.",
    query: "The query.",
    above: "Every sample must be above this value.",
    below: "Every sample must be below this value.",
    headers: HEADERS,
  },
  web: {
    "": "Passes if a GET request is answered with the expected status.",
    url: "The URL. The servers must allow it.",
    status: usually(200, "The expected status."),
    headers: HEADERS,
  },
  webhook: {
    "": "Sends the events of the deployment to a URL, which the servers must allow.",
    events: "The kinds of events to send. By default, all are sent.",
    timeout: "The time limit of one attempt.",
    retries: "The number of further attempts after a failed one.",
    headers: HEADERS,
  },
};
