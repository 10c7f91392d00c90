/**
 * Finds servers through the API of a cloud provider. The strings that describe them, such as
 * `provider=aws tag_key=role tag_value=server`, have the form of https://github.com/hashicorp/go-discover.
 */
export { discover } from "./discover.ts";
export { isAutoJoin, parseAutoJoin } from "./parse.ts";
