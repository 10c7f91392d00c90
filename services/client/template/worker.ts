/**
 * The entry point of the worker process that renders templates. The process keeps no files or connections open, so it can
 * be stopped at any time.
 */
import { spawnSync } from "node:child_process";
import * as platform from "node:crypto";
import { err, type Random, type Result } from "#core/base";
import {
  type CommandOutcome,
  cryptographyOf,
  decodeAnswer,
  type Host,
  type Pass,
  render,
  snapshotOf,
  TemplateCache,
} from "#core/template";
import { answerRequests } from "#integrations/worker-process";
import { PLUGIN_LIMIT_MS, type RenderJob, type RenderReply, type RenderSettings } from "./protocol.ts";
import { boundedReply } from "./reply.ts";
import { refusePath } from "./sandbox.ts";

const PLUGIN_OUTPUT_MAX = 1024 * 1024;

const random: Random = {
  below: (bound) => platform.randomInt(bound),
  fraction: () => platform.randomInt(2 ** 47) / 2 ** 47,
  bytes: (length) => platform.randomBytes(length),
};

function runPlugin(command: string, args: readonly string[], env: Readonly<Record<string, string>>): CommandOutcome {
  const done = spawnSync(command, args, {
    env: { ...env },
    timeout: PLUGIN_LIMIT_MS,
    maxBuffer: PLUGIN_OUTPUT_MAX,
    encoding: "utf8",
  });
  const problem = done.error?.message ?? (done.status === 0 ? undefined : `exit status ${done.status}`);
  return { problem, stdout: done.stdout ?? "", stderr: done.stderr ?? "" };
}

function hostOf({ nowMs, environment, unknownVariables, addresses, variableScope, sandbox }: RenderSettings): Host {
  return {
    nowMs,
    random,
    environment: new Map(Object.entries(environment)),
    unknownVariables,
    addresses,
    variableScope,
    refusePath: (path) => refusePath(sandbox, path),
    refuseOwner: () => undefined,
    runPlugin: (command, args) => runPlugin(command, args, environment),
    cryptography: cryptographyOf(platform),
  };
}

function renderJob(cache: TemplateCache, { text, answers, settings }: RenderJob): Result<Pass> {
  try {
    const template = cache.get(text);
    if (!template.ok) return template;
    const known = new Map(answers.map(([name, encoded]) => [name, decodeAnswer(encoded)]));
    const { denied, failsOnMissingKey } = settings;
    return render(template.value, snapshotOf(known), { host: hostOf(settings), denied, failsOnMissingKey });
  } catch (error) {
    // Report only the kind of the error, because its message may contain data of the template.
    const kind = error instanceof Error ? error.name : typeof error;
    return err("internal", `${text.file}: execute: the renderer failed with a ${kind}`);
  }
}

const cache = new TemplateCache();
answerRequests((job: RenderJob): RenderReply => ({ pass: boundedReply(renderJob(cache, job)) }));
