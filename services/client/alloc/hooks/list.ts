import { artifacts } from "./artifacts.ts";
import { awaitSidecars, envoyControlPlane, transparentProxy } from "./connect.ts";
import { connectNative } from "./connect-native.ts";
import { consulToken } from "./consul-token.ts";
import type { HookList } from "./contract.ts";
import { csiPlugin, csiVolumes } from "./csi.ts";
import { reserveDevices } from "./devices.ts";
import { allocFolders, dispatchPayload, stickyData, taskFolders } from "./folders.ts";
import { identities } from "./identities.ts";
import { secrets } from "./secrets.ts";
import { taskApi } from "./task-api.ts";
import { limitedForPoststop } from "./poststop-limit.ts";
import { templates } from "./templates.ts";
import { vault } from "./vault.ts";
import { holdVolumes, mountVolumes } from "./volumes.ts";
import { diskMigration } from "./migration.ts";
import { groupNetwork, hostDns, releasedPorts } from "./network.ts";

/**
 * The steps before the start of a task, in their order. The hooks of the allocation come first, and its tasks share their
 * results. Hooks are undone in the opposite order.
 */
export const hookList: HookList = {
  alloc: [
    // The migrated data becomes the folder of the allocation, so that folder must not exist yet.
    diskMigration,
    stickyData,
    // All later hooks may write into these folders.
    allocFolders,
    holdVolumes,
    csiVolumes,
    releasedPorts,
    groupNetwork,
    hostDns,
    transparentProxy,
  ],
  task: [
    taskFolders,
    taskApi,
    // This comes early, so that no other hook can delay the takeover of a proxy.
    envoyControlPlane,
    connectNative,
    csiPlugin,
    mountVolumes,
    reserveDevices,
    // The following hooks fill the folders. Each one may use or replace the files of those before it.
    limitedForPoststop(consulToken),
    limitedForPoststop(identities),
    dispatchPayload,
    limitedForPoststop(vault),
    // Artifacts and templates may refer to secrets.
    limitedForPoststop(secrets),
    artifacts,
    limitedForPoststop(templates),
    awaitSidecars,
  ],
};
