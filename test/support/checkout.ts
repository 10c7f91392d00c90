import { join } from "node:path";

const isCompiled = import.meta.dirname.endsWith(join("dist", "test", "support"));

/** The root folder of the checkout. It is correct even in programs that run from `dist`. */
export const checkout = join(import.meta.dirname, isCompiled ? "../../.." : "../..");
