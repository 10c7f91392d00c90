import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";

// Node unloads an addon when the last thread that uses it ends. If that thread still watches a task's socket, koffi is
// unloaded before it has closed the watch, and the process crashes. Loading it here keeps it in memory.
await import("koffi").catch(() => undefined);

/**
 * These tests start processes or take long. They are left out of the unit tests, which would otherwise take more than a
 * minute.
 */
const SLOW_TESTS =
  "test/{fuzz/{hostile,job-file,requests},sim/{exit-codes,node-versions,mutants/mutants,raft/seeds,region/region,federation/federation,scheduler/seeds,gossip/gossip-seeds}}.test.ts";

/**
 * This test runs alone, because it measures processor time, which other work on the same physical core would inflate.
 */
const TIMED_TEST = "test/integration/jobs/hostile.test.ts";

/**
 * This test cannot run in a thread. A socket closes a descriptor that the test has opened, and Node would close the
 * same number again when the thread ends, by which time it belongs to the test runner.
 */
const PIPE_TEST = "services/client/supervisor/pipe.test.ts";

const compiled = ["node", "import", "module", "default"];
const sources = ["source", ...compiled];

/** The unit tests of a thread share their modules, which saves time. All other tests start real processes. */
export default defineConfig({
  test: {
    reporters: ["./test/tools/closing-line-reporter.ts"],
    pool: "threads",
    // The default of one second is too short on a busy machine.
    expect: { poll: { timeout: 20_000 } },
    exclude: ["**/node_modules/**", "dist/**"],
    projects: [
      {
        extends: true,
        ...resolving(sources),
        test: {
          name: "unit",
          isolate: false,
          maxWorkers: "100%",
          include: [
            "core/**/*.test.ts",
            "services/**/*.test.ts",
            "integrations/**/*.test.ts",
            "cli/**/*.test.ts",
            "test/{tidy,sim,support,models,fixtures,tools,fuzz}/**/*.test.ts",
          ],
          exclude: ["**/node_modules/**", "dist/**", SLOW_TESTS, PIPE_TEST],
          testTimeout: 30_000,
        },
      },
      processes("processes", ["test/{conformance,integration}/**/*.test.ts", SLOW_TESTS, PIPE_TEST], [TIMED_TEST]),
      processes("timed", [TIMED_TEST]),
      processes("system", ["test/system/**/*.test.ts"]),
      processes("terraform", ["test/terraform/**/*.test.ts"]),
      processes("ui", ["test/ui/**/*.test.ts"]),
    ],
  },
});

function resolving(conditions: string[]): TestProjectInlineConfiguration {
  return { resolve: { conditions }, ssr: { resolve: { conditions } } };
}

/**
 * Returns a project for tests that start real processes. Its files run one after the other. They need a build anyway,
 * so Node loads the compiled modules directly, which is much faster than transforming their sources for each file.
 */
function processes(name: string, files: string[], except: string[] = []): TestProjectInlineConfiguration {
  return {
    extends: true,
    ...resolving(compiled),
    test: {
      name,
      server: { deps: { external: [new RegExp(`^${import.meta.dirname}/dist/`)] } },
      pool: "forks",
      include: files,
      exclude: ["**/node_modules/**", "dist/**", ...except],
      testTimeout: 300_000,
      hookTimeout: 120_000,
      fileParallelism: false,
    },
  };
}
