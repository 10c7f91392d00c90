import { err, ok } from "#core/base";
import { AdmissionPolicy, AdmissionPolicyStub } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { namedRows } from "../pages.ts";
import { acknowledged, failed } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";

const nameOf = (request: ApiRequest): string => request.params["name"] ?? "";
const index = (store: Store): number => store.tableIndex("admission_policies") || 1;
const token = ({ name }: AdmissionPolicy): string => name;

const list: Handler = (request, ports) =>
  readList(
    {
      noun: AdmissionPolicyStub,
      watch: () => [watchKey.table("admission_policies")],
      rows: (store) => namedRows(store.admissionPolicies.rows, request),
      token,
      stub: (policy: AdmissionPolicy): AdmissionPolicyStub => policy,
      index,
    },
    request,
    ports,
  );

const read = readOne(
  AdmissionPolicy,
  "admission policy not found",
  (request) => [watchKey.row("admission_policies", nameOf(request))],
  (store, request) => ok(store.admissionPolicies.rows.get(nameOf(request))),
  index,
);

const put: Handler = async (request, ports) => {
  const body = decodeBody(AdmissionPolicy, request.body);
  if (!body.ok) return failed(body.failure);
  const name = nameOf(request);
  if (body.value.name !== "" && body.value.name !== name)
    return failed(err("bad_request", "the name of the policy does not match the path", { field: "Name" }).failure);
  return acknowledged(await ports.admissionPolicies.put({ ...body.value, name }));
};

const remove: Handler = async (request, ports) => acknowledged(await ports.admissionPolicies.delete(nameOf(request)));

export const admissionHandlers = {
  "admission.policies.list": list,
  "admission.policy.read": read,
  "admission.policy.put": put,
  "admission.policy.delete": remove,
} satisfies Partial<Handlers>;
