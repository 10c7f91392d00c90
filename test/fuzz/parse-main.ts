/** Parses one job file and reports the cost, as in `node dist/test/fuzz/parse-main.js job.hcl`. */
import { readFileSync } from "node:fs";
import { canonicalise, parseJobFile } from "#core/jobspec";

const text = readFileSync(process.argv[2] ?? "", "utf8");
const before = process.cpuUsage();
const { job, diagnostics } = parseJobFile(text);
if (job !== undefined) canonicalise(job);
const { user, system } = process.cpuUsage(before);
const outcome = {
  isRefused: job === undefined,
  problems: diagnostics.length,
  cpuMs: Math.round((user + system) / 1000),
  rssMb: Math.round(process.resourceUsage().maxRSS / 1024),
};
process.stdout.write(`${JSON.stringify(outcome)}\n`);
