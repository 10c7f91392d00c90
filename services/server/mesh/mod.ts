/** The server's part of the native service mesh: configuration entries, the certificate authority, and news for nodes. */
export { Mesh } from "./mesh.ts";
