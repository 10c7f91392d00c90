import { expect, test } from "vitest";
import { NetworkResource, Port } from "#core/model";
import { empty } from "#core/schema";
import { sampleGroup, sampleJob, sampleTask } from "#test/models";
import { jobWarnings } from "./warnings.ts";

test("a variable for a port that the group does not have gives one warning", () => {
  const dynamicPorts = ["http", "admin-ui"].map((label) => empty(Port, { label }));
  const args = ["${NOMAD_PORT_htp}", "${NOMAD_PORT_htp}", "${NOMAD_ADDR_http}", "${NOMAD_HOST_PORT_admin_ui}"];
  const tasks = [sampleTask({ name: "main", config: { args } })];
  const group = sampleGroup({ name: "web", networks: [empty(NetworkResource, { dynamicPorts })], tasks });
  expect(jobWarnings(sampleJob({ taskGroups: [group] }))).toEqual([
    'task "main" uses ${NOMAD_PORT_htp}, but group "web" has no port "htp"; did you mean "http"?',
  ]);
});
