/** Values that have a text form: durations, dates, cron expressions, IP networks, versions and regular expressions. */
export {
  type ClockReading,
  civilFromDays,
  daysFromCivil,
  daysInMonth,
  formatOffset,
  formatRfc3339,
  parseRfc3339,
  type Rfc3339Time,
  readingOf,
} from "./calendar.ts";
export { type Cidr, cidrContains, formatCidr, formatIp, type IpAddress, parseCidr, parseIp } from "./cidr.ts";
export { formatCoreList, parseCoreList } from "./core-list.ts";
export { nextCron, parseCron } from "./cron.ts";
export { type DecimalDigits, decimalExpansion, formatDecimal } from "./decimal.ts";
export { formatDuration, parseDuration } from "./duration.ts";
export { splitHostAndPort } from "./host-and-port.ts";
export { isTimeZone, nextLaunchMs } from "./next-launch.ts";
export { compileRegex, escapeRegex, type Regex, type RegexMatch, type ReplacementMeter } from "./regex.ts";
export {
  compareVersions,
  parseSemver,
  parseVersion,
  parseVersionConstraint,
  satisfies,
  type Version,
} from "./version.ts";
export { chooseInstances } from "./rendezvous.ts";
export { RunningHours } from "./running-hours.ts";
export { parseBytes } from "./sizes.ts";
export { addressScope } from "./address-scope.ts";
export { parseQuantity } from "./quantity.ts";
