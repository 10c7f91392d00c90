# The caller of api. Its sidecars apply the shares, and count the requests to each version.

job "web" {
  multiregion {
    region "eu" {}
    region "us" {}
  }

  update {
    min_healthy_time = "1s"
  }

  group "web" {
    network {
      port "http" {}
    }

    service {
      name     = "web"
      port     = "http"
      provider = "nomad"

      check {
        type     = "http"
        path     = "/health"
        interval = "1s"
        timeout  = "5s"
      }

      connect {
        sidecar_service {
          proxy {
            upstreams {
              destination_name = "api"
            }
          }
        }
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = [abspath("service.cjs")]
      }

      resources {
        cpu    = 50
        memory = 64
      }
    }
  }
}
