import { type Command, jsonAndTemplateFlags } from "#cli/shell";
import { showCertificate } from "./files.ts";

export const command: Command = {
  path: ["tls", "cert", "info"],
  summary: "Show a certificate",
  usage: "<file>",
  help: "Shows the name, the issuer and the expiry date of a certificate.",
  usesApi: false,
  flags: jsonAndTemplateFlags,
  run: showCertificate,
};
