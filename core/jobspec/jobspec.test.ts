import { expect, test } from "vitest";
import { diagnosticLine, renderDiagnostic } from "#core/hcl";
import { Job } from "#core/model";
import { decodeBinary, encodeBinary, encodeJson, jsonReader, parseJson } from "#core/wire";
import { canonicalise, parseForApi, parseJobFile, readApiJob, serverForm, validateJob } from "./mod.ts";

const options = { newId: () => "00000000-0000-4000-8000-000000000001" };

/** Shows the problems of a job file as the command line prints them. */
function problems(text: string, variables: string[] = []): string {
  return parseJobFile(text, { file: "web.hcl", variables }).diagnostics.map(renderDiagnostic).join("\n");
}

test("a local may refer to another local and to all of them", () => {
  expect(problems('locals {\n  a = 1\n  b = [local.a, keys(local)]\n}\njob "x" {}')).not.toContain("Circular");
});

test("every error in a job file is reported with its location and a suggestion", () => {
  const text = [
    'job "web" {',
    "  prority = 50",
    '  group "front" {',
    '    count = "many"',
    "    restrt {",
    "    }",
    '    task "app" "x" {',
    "    }",
    '    task "app" {',
    "      driver = local.drivr",
    "      kill_timeout = 1d",
    '      shutdown_delay = "1d"',
    "      resources = {",
    "        cpu = 100",
    "      }",
    "      resources {",
    "        cpu = -0.5",
    "      }",
    "      lifecycle {",
    "      }",
    "    }",
    "  }",
    "}",
    "locals {",
    '  driver = "docker"',
    "}",
  ].join("\n");
  expect(problems(text)).toMatchInlineSnapshot(`
    "Error: Unsupported argument

      on web.hcl line 2, column 3:
      2 |   prority = 50
        |   ^^^^^^^

    An argument named "prority" is not expected here. Did you mean "priority"?

    Error: Unsuitable value type

      on web.hcl line 4, column 13:
      4 |     count = "many"
        |             ^^^^^^

    Unsuitable value: a number is required.

    Error: Unsupported block type

      on web.hcl line 5, column 5:
      5 |     restrt {
        |     ^^^^^^

    Blocks of type "restrt" are not expected here. Did you mean "restart"?

    Error: Extraneous label for task

      on web.hcl line 7, column 16:
      7 |     task "app" "x" {
        |                ^^^

    A "task" block takes only 1 label (name).

    Error: Missing newline after argument

      on web.hcl line 11, column 23:
      11 |       kill_timeout = 1d
         |                       ^

    Expected the end of the line after the value of "kill_timeout", found "d".

    Error: Unsuitable value type

      on web.hcl line 12, column 24:
      12 |       shutdown_delay = "1d"
         |                        ^^^^

    Unsuitable value: unknown unit "d" in "1d"; units are ns, us, ms, s, m and h.

    Error: Unsupported argument

      on web.hcl line 13, column 7:
      13 |       resources = {
         |       ^^^^^^^^^

    "resources" is a block: write resources { … } without "=".

    Error: Unsuitable value type

      on web.hcl line 17, column 15:
      17 |         cpu = -0.5
         |               ^^^^

    Unsuitable value: a whole number of at most 2^53 is required.
    "
  `);
});

test("undeclared, unset and unsuitable variables are reported", () => {
  const text = 'variable "count" {\n  type = number\n}\nvariable "image" {}\njob "x" {\n}\n';
  expect(problems(text, ["cuont=3", "count=many"])).toMatchInlineSnapshot(`
    "Error: Undefined variable

    A value was given for "cuont", which the file does not declare. Did you mean "count"?

    Error: Invalid value of -var argument for variable

    The value given for "count" does not fit its type: a number is required.

    Error: Unset variable "image"

      on web.hcl line 4, column 10:
      4 | variable "image" {}
        |          ^^^^^^^

    It has no default. Set it with -var 'image=…', in a -var-file, or with NOMAD_VAR_image.
    "
  `);
});

test("an error also has a one-line form for logs and the API", () => {
  const answer = parseForApi({ jobHcl: 'job "x" {\n  grup "y" {}\n}\n' });
  expect(answer.message).toBe(
    'Failed to parse job: input.hcl:2,3-7: Unsupported block type; Blocks of type "grup" are not expected here. Did you mean "group"?',
  );
  const { diagnostics } = parseJobFile("");
  expect(diagnostics.map(diagnosticLine)).toEqual([
    'Missing job block; The file has no job block. Write job "name" { … }.',
  ]);
});

test("file functions work only with access to files, and otherwise the error says so", () => {
  const text = 'job "x" {\n  name = file("name.txt")\n}\n';
  const files = {
    read: (path: string) => (path === "name.txt" ? new TextEncoder().encode("from file") : undefined),
    exists: () => true,
    list: () => [],
    workingDirectory: "/",
    homeDirectory: "/root",
  };
  expect(parseJobFile(text, { files }).job?.name).toBe("from file");
  expect(problems(text)).toContain("only the command line reads files");
});

test("random functions use the random bytes that the caller supplies, and do not exist without them", () => {
  const text = 'job "x" {\n  meta {\n    id = uuidv4()\n    hash = bcrypt("secret", 4)\n  }\n}\n';
  const { job } = parseJobFile(text, { random: (count) => new Uint8Array(count).fill(7) });
  expect(job?.meta).toEqual({
    id: "07070707-0707-4707-8707-070707070707",
    hash: expect.stringMatching(/^\$2a\$04\$/) as string,
  });
  expect(problems(text)).toContain('There is no function named "uuidv4"');
});

test("a duration of a year stays exact in the draft, in JSON and in the binary form", () => {
  const { job } = parseJobFile(
    'job "x" {\n  group "g" {\n    max_run_duration = "8760h"\n    shutdown_delay = 31536000000000000\n  }\n}\n',
  );
  const stored = serverForm(job!, options);
  expect(stored.taskGroups?.[0]?.maxRunDurationNs).toBe(31_536_000_000_000_000);
  const json = parseJson(encodeJson(Job, stored));
  expect(json.ok && jsonReader(Job)(json.value)).toEqual({ ok: true, value: stored });
  expect(decodeBinary(Job, encodeBinary(Job, stored))).toEqual({ ok: true, value: stored });
  expect(problems('job "x" {\n  group "g" {\n    shutdown_delay = "8760h0m0.000000001s"\n  }\n}\n')).toContain(
    "too long to be stored exactly",
  );
});

test("canonicalising or storing a job a second time changes nothing", () => {
  const { job } = parseJobFile(
    'job "x" {\n  group "g" {\n    network {\n      mode = "bridge"\n    }\n    service {\n      port = "80"\n      connect {\n        sidecar_service {}\n      }\n    }\n    task "t" {\n      driver = "docker"\n    }\n  }\n}\n',
  );
  const once = canonicalise(job!);
  expect(canonicalise(once)).toEqual(once);
  const stored = serverForm(job!, options);
  const again = readApiJob(encodeJson(Job, stored));
  expect(again.ok && serverForm(again.value, options)).toEqual(stored);
});

test("a batch job that was read over the API can be sent back", () => {
  const { job } = parseJobFile(
    'job "b" {\n type = "batch"\n group "g" {\n task "t" {\n driver = "raw_exec"\n }\n }\n }',
  );
  const sent = readApiJob(encodeJson(Job, serverForm(job!, options)));
  expect(sent.ok && validateJob(sent.value, options).errors).toEqual([]);
});

test("a tcp check of a service with a Connect sidecar is refused, because it would only reach the sidecar", () => {
  const service = (connect: string) => `service {
    port = "80"
    ${connect}
    check {
      type     = "tcp"
      interval = "10s"
      timeout  = "2s"
    }
  }`;
  const errorsWith = (connect: string) => {
    const task = 'task "t" {\n driver = "raw_exec"\n }';
    const network = 'network {\n mode = "bridge"\n }';
    const parsed = parseJobFile(`job "b" {\n group "g" {\n ${network}\n ${service(connect)}\n ${task}\n }\n }`);
    return validateJob(parsed.job!, options).errorText;
  };
  expect(errorsWith("connect {\n sidecar_service {}\n }")).toContain("tcp checks are not valid for Connect");
  expect(errorsWith("")).toBe("");
});

test("validation reports all errors with the wording of Nomad's API", () => {
  const { job } = parseJobFile(
    'job "x y" {\n  group "g" {\n    count = -1\n    task "t" {\n      driver = ""\n    }\n  }\n}\n',
  );
  const { errorText, warningText } = validateJob(job!, options);
  expect(errorText).toMatchInlineSnapshot(`
    "2 errors occurred:
    	* Job ID contains a space
    	* Task group g validation failed: 2 errors occurred:
    	* Task group count can't be negative
    	* Task t validation failed: 1 error occurred:
    	* Missing task driver





    "
  `);
  expect(warningText).toBe("");
});

test("a job may have no more canaries than job_max_count allows", () => {
  const errorsWith = (canaries: number): string => {
    const group = 'group "g" {\n    task "t" {\n      driver = "raw_exec"\n    }\n  }';
    const { job } = parseJobFile(`job "x" {\n  update {\n    canary = ${canaries}\n  }\n  ${group}\n}\n`);
    return validateJob(job!, options).errorText;
  };
  expect(errorsWith(50_000)).toBe("");
  expect(errorsWith(50_001)).toContain(
    "total number of canaries was greater than configured job_max_count: 50001 > 50000",
  );
});

test("each task gets the env of its group, except for the variables that it sets itself", () => {
  const { job } = parseJobFile(`job "web" {
    group "front" {
      env {
        LEVEL  = "info"
        REGION = "eu"
      }
      task "plain" {
        driver = "raw_exec"
      }
      task "loud" {
        driver = "raw_exec"
        env = { LEVEL = "debug" }
      }
    }
  }`);
  expect(job?.taskGroups?.[0]?.tasks?.map((task) => task.env)).toEqual([
    { LEVEL: "info", REGION: "eu" },
    { LEVEL: "debug", REGION: "eu" },
  ]);
});

test("placeOf finds the line of a block, even if a task inherits it or a dynamic block creates it", () => {
  const lines = [
    'job "web" {', // 1
    '  group "front" {',
    "    vault {}", // 3
    "    network {",
    '      mode = "bridge"', // 5
    "    }",
    '    task "a" {',
    '      driver = "raw_exec"',
    "    }",
    '    task "b" {', // 10
    '      dynamic "template" {',
    "        for_each = [1]",
    "        content {}",
    "      }",
    "    }",
    "  }",
    "}",
  ];
  const { placeOf } = parseJobFile(lines.join("\n"));
  const lineOf = (task: string | undefined, block?: string) =>
    placeOf?.({ group: "front", task, ...(block !== undefined && { block }) }).range.start.line;
  expect(lineOf("a", "vault")).toBe(3);
  expect(lineOf(undefined, "network.mode")).toBe(5);
  expect(lineOf("b", "template")).toBe(11);
  expect(lineOf("b")).toBe(10);
});

test("a schedule in a time zone that does not exist is refused", () => {
  const text = `job "clock" {\n  type = "batch"\n  periodic {\n    crons = ["@daily"]\n    time_zone = "Europe/Berln"\n  }\n}\n`;
  const { job } = parseJobFile(text);
  expect(job && validateJob(job, options).errorText).toContain('Invalid time zone "Europe/Berln"');
});

test("a job file with ten thousand blocks of one kind is read within seconds", () => {
  const lines = (line: (index: number) => string): string =>
    Array.from({ length: 10_000 }, (_, at) => line(at)).join("\n");
  const startMs = performance.now();
  const group = `group "g" {\n${lines((at) => `volume "v${at}" {}`)}\ntask "t" {\nconfig {\n${lines(() => "a {}")}\n}\n}\n}`;
  const { job } = parseJobFile(`job "x" {\n${group}\n}`);
  expect(Object.keys(job?.taskGroups?.[0]?.volumes ?? {})).toHaveLength(10_000);
  expect(job?.taskGroups?.[0]?.tasks?.[0]?.config?.["a"]).toHaveLength(10_000);
  expect(problems(`locals {\n${lines((at) => `a${at} = [for x in [] : local]`)}\n}\njob "x" {}`)).toContain(
    "takes more steps than allowed",
  );
  expect(performance.now() - startMs).toBeLessThan(10_000);
});

test("an error names a volume with a dollar sign as it is written", () => {
  const { job } = parseJobFile('job "x" {\n  group "g" {\n    volume "a$&" {}\n  }\n}\n');
  expect(validateJob(job!, options).errorText).toContain("volume validation for a$& failed");
});

test("replace inserts dollar signs as they are", () => {
  const { job } = parseJobFile('job "x" {\n  name = replace("a-b", "-", "$&")\n}\n');
  expect(job?.name).toBe("a$&b");
});
