/**
 * Downloads the artifacts of tasks. Each download runs in a process of its own (`main.ts`), so that it cannot block the agent
 * and can be killed at any moment. Inside that process, failures are thrown, because each of them ends the download.
 */
export { Downloader } from "./downloader.ts";
export { type ArtifactSettings, defaultArtifactSettings } from "./protocol.ts";
export { parseSource } from "./source.ts";
export { Tree } from "./tree.ts";
export { unpack } from "./unpack.ts";
export { textOf } from "./streams.ts";
export { decompressed, tarEntries } from "./unpack.ts";
