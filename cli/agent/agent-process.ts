import { isDeepStrictEqual } from "node:util";
import { type Logger, ok, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import { AgentLog, type DiagnosisOptions, LogFile } from "#cli/diagnosis";
import { descriptorTarget, systemClock, targetWriter } from "#cli/platform";
import { AgentTls } from "./agent-tls.ts";
import type { AgentOptions } from "./options.ts";

/** The log and the certificates of an agent, which exist before its other parts and can be reloaded while they run. */
export interface AgentProcess extends Pick<DiagnosisOptions, "log" | "logFile" | "reload"> {
  readonly tls: AgentTls | undefined;
}

/**
 * Opens the log and loads the certificates. A reload calls `readOptions`, which must read the configuration files again
 * and apply the same flags as at the start.
 */
export function openProcess(options: AgentOptions, readOptions: () => Result<AgentOptions>): Result<AgentProcess> {
  const nowMs = (): number => systemClock.nowMs();
  const [file, tls] = [LogFile.open(options.settings, nowMs), AgentTls.open(options, systemClock)];
  if (!file.ok) return file;
  if (!tls.ok) return tls;
  const outputs = [targetWriter(descriptorTarget(1), options.logJson, nowMs)];
  if (file.value) outputs.push(targetWriter(file.value, options.logJson, nowMs));
  const log = new AgentLog(options.logLevel, outputs, nowMs);
  tls.value?.watchExpiry(log.logger);
  const reload = (): Result<void> => {
    const certificates = reloadCertificates(tls.value, log.logger);
    const settings = reloadSettings(options, readOptions(), log);
    return certificates.ok ? settings : certificates;
  };
  return ok({ log, logFile: file.value?.path, tls: tls.value, reload });
}

function reloadCertificates(tls: AgentTls | undefined, logger: Logger): Result<void> {
  if (!tls) return ok(undefined);
  const reloaded = tls.reload();
  if (reloaded.ok) logger.log("info", "reloaded the certificates");
  else
    logger.log("error", `the previous certificates stay in use: ${reloaded.failure.message}`, {
      hint: reloaded.failure.hint,
    });
  return reloaded;
}

function reloadSettings({ settings: old }: AgentOptions, read: Result<AgentOptions>, log: AgentLog): Result<void> {
  if (!read.ok) {
    log.logger.log("error", `the previous configuration stays in use: ${read.failure.message}`);
    return read;
  }
  const { settings, logLevel } = read.value;
  log.level = logLevel;
  log.logger.log("info", "reloaded the configuration", { log_level: logLevel });
  const keys = Object.keys({ ...old, ...settings }) as (keyof AgentSettings)[];
  const changed = keys.filter((key) => key !== "log_level" && !isDeepStrictEqual(old[key], settings[key]));
  if (changed.length > 0)
    log.logger.log("warn", `the changes to ${changed.join(", ")} take effect only after a restart`);
  return ok(undefined);
}
