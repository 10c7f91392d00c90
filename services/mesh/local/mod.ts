/** The proxies of this machine: their run folders, the state of their Envoys, and their connection to Consul. */
export { connectConsul, type ConnectedConsul, type MeshContext } from "./connect.ts";
export { configOf, differencesOf } from "./difference.ts";
export { MIRROR_ROOT, mirrorKey, mirrorValue, parseMirrors } from "./mirrors.ts";
export { openIn } from "./open-requests.ts";
export { makePrivateFolder } from "./private-folder.ts";
export { envoyStateOf, heldBy, type HeldResource, proxiesOf, type ProxyState } from "./proxies.ts";
export { REFUSED_FILE, refusedIn } from "./refused.ts";
export { findRunRoot, ownProcess, RECORD_FILE, RunFolder, type RunRecord, runRoot } from "./run-folder.ts";
export { checkServiceNames, meantText } from "./service-names.ts";
export { readWanted, WANTED_FILE, wantedOf } from "./wanted.ts";
export { readStatistics, type Statistics, versionReading } from "./statistics.ts";
