/** Reads connections whose other side is not trusted, without letting it occupy the event loop. */
export { PacedSocket } from "./paced-socket.ts";
