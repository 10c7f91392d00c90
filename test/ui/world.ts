import { join } from "node:path";
import {
  type AllocRow,
  checkout,
  component,
  type FederatedRegion,
  Federation,
  Load,
  scriptJob,
  until,
} from "#test/support";

const SERVICE = join(checkout, "test/support/progressive-service.cjs");
const TALKING = `echo listening on port 8080; echo cache is cold >&2; for n in 1 2 3 4 5 6; do echo "GET /orders/$n 200 $((n * 7)) ms"; done; exec sleep 3600`;

export const hasEnvoy = component("envoy") !== undefined;

/** Waits until a version of a job has been rolled out. A page can show all allocations as running before that. */
export async function rolledOut(region: FederatedRegion, job: string, version: number): Promise<void> {
  await until(`version ${version} of ${job} is rolled out`, async () => {
    const latest = await region.call<{ JobVersion: number; Status: string } | null>(`/v1/job/${job}/deployment`);
    return latest?.JobVersion === version && latest.Status === "successful";
  });
}

/** Three regions with access control, in which something of every kind exists. Region `us` is left empty for stories. */
export class World {
  readonly federation: Federation;
  readonly eu: FederatedRegion;

  private constructor(federation: Federation) {
    this.federation = federation;
    this.eu = federation.region("eu");
  }

  static async start(): Promise<World> {
    const envoy = hasEnvoy ? `plugin "envoy" { config { binary = "${component("envoy")}" } }` : "";
    const ports = (region: string): number => 21_000 + 3000 * ["eu", "us", "ap"].indexOf(region);
    const config = (region: string): string => `name = "${region}-1"
      client {
        network_interface = "lo"
        cpu_total_compute = 4000
        memory_total_mb   = 4096
        min_dynamic_port  = ${ports(region)}
        max_dynamic_port  = ${ports(region) + 2999}
      }
      ${envoy}`;
    return new World(await Federation.start({ regions: ["eu", "us", "ap"], hasAccessControl: true, config }));
  }

  async populate(): Promise<void> {
    const { eu } = this;
    const service = { Name: "storefront", Provider: "nomad", PortLabel: "http", Tags: ["public"] };
    const group = {
      Services: [service],
      Networks: [{ DynamicPorts: [{ Label: "http" }] }],
      Update: { MinHealthyTime: 1e8 },
    };
    await eu.call("/v1/quota", {
      Name: "shop",
      Description: "The shop team",
      Limits: [{ Region: "eu", RegionLimit: { CPU: 1000, MemoryMB: 1024 } }],
    });
    await eu.call("/v1/namespace", { Name: "shop", Quota: "shop" });
    await eu.call(
      "/v1/jobs?namespace=shop",
      scriptJob("storefront", TALKING, { count: 2, group, task: { Resources: { CPU: 200, MemoryMB: 256 } } }),
    );
    await eu.call(
      "/v1/jobs",
      scriptJob("reports/nightly", "echo no such table >&2; exit 1", {
        type: "batch",
        group: { ReschedulePolicy: { Attempts: 0 } },
      }),
    );
    await eu.call(
      "/v1/jobs",
      scriptJob("search", "sleep 3600", {
        task: { Resources: { CPU: 100, MemoryMB: 8192 } },
        group: { Update: { MaxParallel: 0 } },
      }),
    );
    await eu.call(
      "/v1/jobs?region=ap",
      scriptJob("billing", "sleep 3600", {
        group: { Update: { MinHealthyTime: 1e8 } },
        task: { Resources: { CPU: 900, MemoryMB: 1500 } },
      }),
    );
    await eu.call("/v1/var/app/db?namespace=shop", { Items: { user: "shop", password: "hunter2" } });
    await eu.call("/v1/acl/policy/reader", {
      Name: "reader",
      Description: "Reads the jobs of the shop",
      Rules: 'namespace "shop" { policy = "read" }',
    });
    await eu.call("/v1/acl/token", { Name: "deploy-bot", Type: "client", Policies: ["reader"], ExpirationTTL: "14m" });
    await eu.call("/v1/volume/host/create", { Volume: { Name: "uploads", PluginID: "mkdir" } });
    await this.running("storefront", "shop");
  }

  /** Waits for a running allocation of a job in region `eu`, and returns it. */
  running(job: string, namespace = "default"): Promise<AllocRow & { NodeID: string; EvalID: string }> {
    return until(`${job} runs`, async () => {
      const all = await this.eu.call<(AllocRow & { NodeID: string; EvalID: string })[]>(
        `/v1/job/${encodeURIComponent(job)}/allocations?namespace=${namespace}`,
      );
      return all.find(({ ClientStatus }) => ClientStatus === "running");
    });
  }

  async tokenWith(Name: string, Rules: string): Promise<{ SecretID: string; AccessorID: string }> {
    await this.eu.call(`/v1/acl/policy/${Name}`, { Name, Rules });
    return this.eu.call("/v1/acl/token", { Name, Type: "client", Policies: [Name] });
  }

  /** Begins a progressive deployment of job `checkout` under load. It passes two steps, and then waits for approval. */
  async beginProgressiveRollout(): Promise<Load> {
    await this.eu.call("/v1/mesh/config", { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    await this.eu.call("/v1/mesh/intention?source=*&destination=*", { Action: "allow" });
    await this.#submit("checkout", "v0");
    await this.#submit("gateway", "v0", "", 'proxy {\nupstreams {\ndestination_name = "checkout"\n}\n}');
    for (const job of ["checkout", "gateway"]) await rolledOut(this.eu, job, 0);
    type Ports = { AllocatedResources: { Shared: { Ports: { Label: string; Value: number }[] } } };
    const { AllocatedResources } = await this.eu.call<Ports>(`/v1/allocation/${(await this.running("gateway")).ID}`);
    const port = AllocatedResources.Shared.Ports.find(({ Label }) => Label.startsWith("connect-upstream"))?.Value ?? 0;
    const settings =
      'steps = [10, 25, 50, 100]\ngates = [50]\ninterval = "2s"\nwarm_up = "0s"\nmax_errors = 30\nfailed_checks = 5';
    await this.#submit("checkout", "v1", `progressive {\n${settings}\n}`);
    return new Load(port, 150, 60_000, 64);
  }

  async #submit(name: string, version: string, progressive = "", sidecar = ""): Promise<void> {
    const JobHCL = `job "${name}" {
      group "main" {
        update {
          min_healthy_time = "100ms"
          ${progressive}
        }
        ephemeral_disk { size = 200 }
        network {
          port "http" {}
        }
        service {
          name     = "${name}"
          provider = "nomad"
          port     = "http"
          check {
            type     = "http"
            path     = "/copies"
            interval = "1s"
            timeout  = "10s"
          }
          connect {
            sidecar_service {\n${sidecar}\n}
          }
        }
        task "app" {
          driver = "raw_exec"
          config {
            command = "${process.execPath}"
            args    = ["${SERVICE}", "${version}", "", "100"]
          }
        }
      }
    }`;
    await this.eu.call("/v1/jobs", { Job: await this.eu.call("/v1/jobs/parse", { JobHCL }) });
  }
}
