/**
 * Small state files with a version and a checksum. They are replaced atomically, so they remain complete even if the
 * process is killed.
 */
export { allocationFilesOf, syncInBackground } from "./background-sync.ts";
export {
  appendChecked,
  createMissingFolder,
  overwriteChecked,
  overwriteIfItFits,
  readChecked,
  readOrSetAside,
  removeSetAside,
  setAsideIn,
  syncFolder,
  writeChecked,
  writeCheckedInBackground,
  writeDurably,
} from "./checked-file.ts";
export { StateFolder } from "./state-folder.ts";
