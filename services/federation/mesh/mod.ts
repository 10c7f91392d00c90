/** Copies what the native mesh needs from other regions into the state, and gives them what they need from this one. */
export { MeshExchange } from "./exchange.ts";
