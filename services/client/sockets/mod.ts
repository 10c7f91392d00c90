/**
 * The Unix sockets between the agent and tasks.
 *
 * A task can attach a file descriptor to a message. The kernel closes that descriptor in the thread that reads the message
 * or closes the connection, and the task decides how long this takes: it can send a TCP socket with SO_LINGER, or a pipe
 * whose lock it holds. Node's own sockets would therefore let any task freeze the agent. See docs/isolation.md.
 */
export type { TaskConnection } from "./connection.ts";
export { TaskSockets } from "./task-sockets.ts";
