/**
 * Identifies processes, sends signals, looks up users, and runs commands on pipes or terminals. A process is identified
 * by its pid and its start time, because a pid can be reused.
 */
export { hasCapability } from "./capabilities.ts";
export { closeInherited } from "./descriptors.ts";
export {
  bootId,
  canIdentify,
  hasExited,
  hasGroup,
  identify,
  isSame,
  type ProcessIdentity,
  type ProcessSet,
} from "./identity.ts";
export { type ProcessSession, startSession } from "./session.ts";
export { sendSignal, sendToGroup, sendToRecentGroup, signalNumber } from "./signals.ts";
export { processStat, residentBytes } from "./stat.ts";
export { systemError } from "./system-error.ts";
export { trustedProgram } from "./trust.ts";
export { findUser, groupsOf, type User } from "./users.ts";
