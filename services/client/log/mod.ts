/** Writes, lists and watches rotated log files: `TASK.stdout.0`, `TASK.stdout.1`, and so on. */
export { logFileName, logIndexes } from "./log-files.ts";
export { LogPace } from "./log-pace.ts";
export { RotatingLog } from "./rotating-log.ts";
export { marksFileName, readMarks, type TimeMark } from "./time-marks.ts";
export { watchFolder } from "./watch-folder.ts";
