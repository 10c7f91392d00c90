/**
 * The HTTP API of an agent that does not run a server. It answers requests about itself and forwards all others to a
 * server of the region. This module also answers the API sockets of tasks.
 */
export { ClientHttp } from "./client-http.ts";
export { TaskApi } from "./task-api.ts";
export { TASKS_CALLER } from "./shares.ts";
