/** Turns change sets into the events of the event stream, and hands each subscriber the events that it may read. */
export { EventBroker, type Subscription } from "./broker.ts";
export { batchParts } from "./event.ts";
export { forbiddenTopic, parseTopics } from "./interest.ts";
