/** Declares the HTTP API: its endpoints, the router, the common query parameters, and a client. */
export type { Access, NamespaceAccess, OwnedKind } from "./access.ts";
export { type CallerHeaders, callerHeaders, type HostNames, refuseCaller } from "./caller.ts";
export { ALL_REGIONS, AllRegionsAnswer, allRegionsEndpoints, RegionView } from "./all-regions.ts";
export {
  CHANNEL_HEARTBEAT_MS,
  CHANNEL_ID_BYTES,
  CHANNEL_PATH,
  CHANNEL_REQUESTS_MAX,
  type ChannelMessage,
  type ChannelRequest,
} from "./channel.ts";
export { LogMerge, type MergePorts, type TaskLog } from "./log-merge.ts";
export { CHANNEL_IS_OFF, type ReadUiFile, type UiFile } from "./ui-endpoints.ts";
export { CallerQuota } from "./caller-quota.ts";
export { corsHeaders, offersCors, preflightHeaders } from "./cross-origin.ts";
export {
  addressOfCaller,
  type AgentShare,
  callerInShare,
  callerOf,
  callerShares,
  Connections,
  isNodeCaller,
} from "./connections.ts";
export { diagnosisContentType, type DiagnosisName, diagnosisParameters, isDiagnosis } from "./diagnosis-endpoints.ts";
export type { Endpoint } from "./endpoint.ts";
export { bodyBytesMax, type EndpointName, endpoints } from "./endpoints.ts";
export { CSI_SECRETS_HEADER } from "./csi-endpoints.ts";
export { parseBool, parseQueryOptions, parseUnsigned, queryBool, type QueryOptions, type QueryText } from "./query.ts";
export { decodePath, type PathParams, type Route, routeOf } from "./router.ts";
export { ApiClient, type ApiRequest, type ApiResponse, type ApiTransport, failureOfResponse } from "./client.ts";
export { upgradingOnlyWebSockets } from "./upgrades.ts";
export { forwardedHeaders } from "./forwarded-headers.ts";
export { refusingFloods, TOO_MANY_PIECES } from "./floods.ts";
export { FloodThrottle } from "./throttle.ts";
export { httpTimeouts } from "./http-timeouts.ts";
export { Pipelining } from "./pipelining.ts";
export type { MetricsAnswer } from "./metrics.ts";
export { BODY_BYTES_MAX } from "./endpoint.ts";
