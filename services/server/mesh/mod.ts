/** The server side of the native service mesh: configuration entries, the certificate authority, updates for nodes. */
export { Mesh } from "./mesh.ts";
