/**
 * The template language of tasks. Templates are written in the language of Go's text/template or in Handlebars. Both
 * can call the functions of consul-template and Sprig.
 *
 * Rendering does no input or output. `render` takes a parsed template, the answers that are known so far, and a
 * description of the machine. If the template asks for a value that is not known, `render` returns the missing
 * dependencies instead of an output. The caller fetches them and renders again. `TemplateSet` decides when to do this
 * for the templates of a task.
 *
 * The README.md in this folder explains how a template is rendered, and lists the order of the subfolders.
 */

// Parsing, checking and rendering a template.
export type { ParsedTemplate } from "./dialects/template.ts";
export { parseTemplate } from "./dialects/go.ts";
export { parseHandlebars } from "./dialects/handlebars.ts";
export type { Delimiters } from "./syntax/lexer.ts";
export { dialectOf, TemplateCache, type TemplateText } from "./rendering/cache.ts";
export { checkTemplate, problemAtPosition, problemOf, type TemplateProblem } from "./rendering/check.ts";
export { type Pass, render, renderWith } from "./rendering/render.ts";
export { renderTemplate } from "./rendering/render-answer.ts";

// The values that a template needs from outside.
export type { Dependency, VariableScope } from "./data/dependency.ts";
export { type Answer, snapshotOf } from "./data/snapshot.ts";
export { decodeAnswer, type EncodedAnswer, encodeAnswer } from "./data/codec.ts";
export {
  type RegistrationData,
  serviceAnswer,
  serviceNamesAnswer,
  variableAnswer,
  variableListAnswer,
} from "./world/nomad.ts";
export { consulAnswer, keyFolderOf } from "./world/consul-answers.ts";
export { vaultAnswer } from "./world/vault.ts";
export { type WorldData, worldOf } from "./world/world.ts";

// The machine that a template sees, and the limits of one rendering.
export type { CommandOutcome, Cryptography, Host, NetworkAddress } from "./session/host.ts";
export { addressesOfInterfaces } from "./session/host.ts";
export { cryptographyOf } from "./certificates/platform.ts";

// The functions that templates can call.
export type { Dialect, TemplateFunction } from "./evaluation/function.ts";
export { deniedByDefault, functions as templateFunctions } from "./dialects/function-table.ts";

// The templates of a task.
export {
  type Change,
  type ChangeCommand,
  missingText,
  type SetEffect,
  type SetMember,
  TemplateSet,
} from "./rendering/template-set.ts";
export { SECRET_MARK, secretForms, shownName, withoutSecrets } from "./rendering/redact.ts";
export { parseEnvFile } from "./rendering/env-file.ts";
export { type CertificateRequest, makeCertificate } from "./certificates/certificate.ts";
