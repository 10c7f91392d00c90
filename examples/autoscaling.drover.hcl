# A group that follows its processor usage. Each allocation does its share of some work, which is heavy in every other
# period of two minutes. Run the job, and watch the decisions:
#
#     bin/drover job run examples/autoscaling.drover.hcl
#     bin/drover scaling policy list
#     bin/drover job scaling-events -verbose autoscaling

job "autoscaling" {
  group "workers" {
    scaling {
      min = 1
      max = 4

      policy {
        evaluation_interval  = "5s"
        cooldown             = "30s"
        cooldown_on_scale_up = "10s"

        check "cpu" {
          source = "nomad-apm"
          query  = "avg_cpu" # in percent of one core

          strategy "target-value" {
            target = 10
          }
        }
      }
    }

    service {
      name     = "autoscaling"
      provider = "nomad"
    }

    shutdown_delay = "1s"

    task "work" {
      driver = "raw_exec"

      # The number of workers stands in for a load balancer that divides the work among them.
      template {
        data        = "{{ len (nomadService \"autoscaling\") }}"
        destination = "local/workers"
        change_mode = "noop"
      }

      config {
        command = "node"
        args = ["-e", <<-SCRIPT
          const { readFileSync } = require("node:fs");
          setInterval(() => {
            const workers = Number(readFileSync(process.env.NOMAD_TASK_DIR + "/workers", "utf8")) || 1;
            const isHeavy = Math.floor(Date.now() / 120000) % 2 === 0;
            const end = Date.now() + (isHeavy ? 250 : 30) / workers;
            while (Date.now() < end);
          }, 1000);
        SCRIPT
        ]
      }

      resources {
        cpu    = 300
        memory = 64
      }
    }
  }
}
