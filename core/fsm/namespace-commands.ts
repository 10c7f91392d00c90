import { Namespace } from "#core/model";
import { type DraftFields, type InferFields, ref, type Struct, struct, text } from "#core/schema";

const namespacePutFields = { namespace: ref(1, () => Namespace) };
/** Creates or replaces a namespace. */
export interface NamespacePut extends InferFields<typeof namespacePutFields> {}
export const NamespacePut: Struct<NamespacePut, DraftFields<typeof namespacePutFields>> = struct(
  "NamespacePut",
  namespacePutFields,
);

const namespaceDeleteFields = {
  name: text(1),
  /** The name of this region, for the error message if the namespace is still in use. */
  region: text(2),
};
export interface NamespaceDelete extends InferFields<typeof namespaceDeleteFields> {}
export const NamespaceDelete: Struct<NamespaceDelete, DraftFields<typeof namespaceDeleteFields>> = struct(
  "NamespaceDelete",
  namespaceDeleteFields,
);
