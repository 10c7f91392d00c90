import { StoredVariable, VariableChange } from "#core/model";
import { type DraftFields, type InferFields, list, ref, type Struct, struct } from "#core/schema";

const variablesReencryptFields = {
  variables: list(
    1,
    ref.of(() => StoredVariable),
  ),
};
/** Contains variables as they were read, with their items encrypted by another key. */
export interface VariablesReencrypt extends InferFields<typeof variablesReencryptFields> {}
const VariablesReencrypt: Struct<VariablesReencrypt, DraftFields<typeof variablesReencryptFields>> = struct(
  "VariablesReencrypt",
  variablesReencryptFields,
);

export const variableCommandTypes = {
  variableChange: { number: 130, payload: VariableChange },
  variablesReencrypt: { number: 131, payload: VariablesReencrypt },
} as const;
