import { type Method, READ, WRITE } from "./endpoint.ts";

/**
 * These routes of Nomad's API are not built yet. They are listed so that Drover can say so.
 * An entry has no effect once its route is built.
 */
export const notBuiltRoutes: readonly (readonly [path: string, methods: readonly Method[]])[] = [
  ["/v1/search", WRITE],
  ["/v1/search/fuzzy", WRITE],
  ["/v1/plugins", READ],
  ["/v1/volume/csi/:id+", [...READ, ...WRITE, "DELETE"]],
  ["/v1/volumes/external", READ],
  ["/v1/volumes/snapshot", [...READ, ...WRITE, "DELETE"]],
  ["/v1/event/stream", READ],
  ["/v1/metrics", READ],
];
