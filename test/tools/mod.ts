/** Tools that only the project's checks need. They use the packages of `test/tools/package.json`. */
export { type ParsedModule, parseModule, type SyntaxNode } from "./parse-module.ts";
export type { Browser, BrowserContext, BrowserType, Locator, Page } from "playwright-core";
export type { RunCounts } from "./closing-line-reporter.ts";
