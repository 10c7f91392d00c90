import { ALL_REGIONS } from "#core/api";

/** The commands that advice suggests, and whose objects belong to one region. */
const REGIONAL_COMMANDS = [
  "job (?:allocs|dispatch|eval|periodic force|promote|revert|scale|start|status|why)",
  "alloc (?:logs|pause|status)",
  "deployment (?:promote|resume|status|unblock)",
  "eval status",
  "node (?:drain|eligibility|status)",
  "operator scheduler set-config",
  "quota status",
  "volume (?:claim delete|create|status)",
];
const WITHOUT_REGION = new RegExp(`\`\\w+ (?:${REGIONAL_COMMANDS.join("|")})(?=[ \`])(?![^\`]* -(?:all-)?region)`, "g");

/** Adds `-region` to the commands in backquotes, so that advice about another region can be followed as it is written. */
export function nameRegion(advice: string, region: string | undefined): string {
  if (!region || region === ALL_REGIONS) return advice;
  return advice.replaceAll(WITHOUT_REGION, (command) => `${command} -region ${region}`);
}
