/** Stores auth methods and binding rules, and exchanges JWTs and OIDC sign-ins for ACL tokens. */
export { SignIn } from "./sign-in.ts";
export { methodContext } from "./secrets.ts";
