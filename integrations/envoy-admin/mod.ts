/**
 * Calls the admin interface of an Envoy. This module is separate from `integrations/envoy`, which loads Envoy's message
 * types. Loading them takes longer than most commands need in total.
 */
export { EnvoyAdmin } from "./admin.ts";
export {
  type AnswerObject,
  countersIn,
  isAmount,
  isAnswerObject,
  isStatisticName,
  objectsIn,
  statisticsIn,
} from "./shape.ts";
