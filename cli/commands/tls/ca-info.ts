import { type Command, jsonAndTemplateFlags } from "#cli/shell";
import { showCertificate } from "./files.ts";

export const command: Command = {
  path: ["tls", "ca", "info"],
  summary: "Show a certificate authority",
  usage: "<file>",
  help: "Shows the name, the issuer and the expiry date of a certificate authority.",
  usesApi: false,
  flags: jsonAndTemplateFlags,
  run: showCertificate,
};
