# Runs Fabio, which watches the local Consul agent itself and routes by the urlprefix- tags of services.
# The program fabio must be installed on the node. See docs/load-balancers.md.

variable "port" {
  type    = number
  default = 9999
}

job "fabio" {
  group "fabio" {
    network {
      port "http" {
        static = var.port
      }
      port "ui" {}
    }

    task "fabio" {
      driver = "raw_exec"

      config {
        command = "fabio"
        args = [
          "-proxy.addr=${NOMAD_ADDR_http}",
          "-ui.addr=${NOMAD_ADDR_ui}",
          "-registry.consul.register.enabled=false",
        ]
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
