/** Provides what all commands need: options, help, input and output, the API client and exit codes. */
export {
  allRegionsFlag,
  hintAtOtherRegions,
  inRegion,
  readAllRegions,
  type RegionRows,
  wantsAllRegions,
} from "./all-regions.ts";
export { jsonAndTemplateFlags, showAnswer, showFormatted, wantsFormatted } from "./answer.ts";
export { readAutopilotHealth } from "./autopilot-health.ts";
export { launchBrowser } from "./browser.ts";
export { chooseByName, nameTable } from "./by-name.ts";
export { readSpecification } from "./specification.ts";
export { apiFlags, type Command, flagsOf } from "./command.ts";
export { confirm } from "./confirm.ts";
export { type Context, fail, failUsage, hint, uiHint, wantsColour } from "./context.ts";
export { type Flag, Flags } from "./flags.ts";
export { follow, frameReader } from "./follow.ts";
export { runProcess } from "./main.ts";
export { nameRegion } from "./name-region.ts";
export { runCommand } from "./run.ts";
export { readInput, readTextFile, writeNewFile } from "./text-file.ts";
export { untilAnswered } from "./until-answered.ts";
export { listFlags, nextPageHint, pageQuery } from "./pages.ts";
export { commandFlags, runRemoteCommand } from "./remote-command.ts";
export { HttpTransport } from "./http-transport.ts";
export { helpText } from "./command.ts";
export { confirmPrefix } from "./confirm-prefix.ts";
