# Two instances of a small HTTP service in each region. Change this file, and run `terraform apply` again.
job "hello" {
  multiregion {
    region "eu" {}
    region "us" {}
  }

  group "web" {
    count = 2

    spread {
      attribute = "${node.unique.name}"
    }

    update {
      min_healthy_time  = "1s"
      healthy_deadline  = "1m"
      progress_deadline = "2m"
    }

    migrate {
      min_healthy_time = "1s"
    }

    network {
      port "http" {}
    }

    service {
      name     = "hello"
      provider = "nomad"
      port     = "http"

      check {
        type     = "http"
        path     = "/"
        interval = "2s"
        timeout  = "2s"
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args = ["-e", <<-SCRIPT
          const { NOMAD_PORT_http, NOMAD_IP_http, NOMAD_REGION, CLIENT } = process.env;
          require("node:http")
            .createServer((_, answer) => answer.end("hello from " + CLIENT + " in " + NOMAD_REGION + "\n"))
            .listen(Number(NOMAD_PORT_http), NOMAD_IP_http);
        SCRIPT
        ]
      }

      env {
        CLIENT = "${node.unique.name}"
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
