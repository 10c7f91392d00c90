import { StoredVariable, VariableChange } from "#core/model";
import { type DraftFields, type InferFields, list, ref, type Struct, struct } from "#core/schema";

const variablesReencryptFields = {
  variables: list(
    1,
    ref.of(() => StoredVariable),
  ),
};
/** Stores variables whose items were encrypted with a new key. Their other fields are as the leader read them. */
export interface VariablesReencrypt extends InferFields<typeof variablesReencryptFields> {}
const VariablesReencrypt: Struct<VariablesReencrypt, DraftFields<typeof variablesReencryptFields>> = struct(
  "VariablesReencrypt",
  variablesReencryptFields,
);

export const variableCommandTypes = {
  variableChange: { number: 130, payload: VariableChange },
  variablesReencrypt: { number: 131, payload: VariablesReencrypt },
} as const;
