# Runs Traefik, which watches the local Consul agent itself and routes by the traefik. tags of services.
# The program traefik must be installed on the node. See docs/load-balancers.md.

variable "port" {
  type    = number
  default = 8082
}

job "traefik" {
  group "traefik" {
    network {
      port "http" {
        static = var.port
      }
    }

    task "traefik" {
      driver = "raw_exec"

      config {
        command = "traefik"
        args = [
          "--entrypoints.web.address=${NOMAD_ADDR_http}",
          "--providers.consulcatalog.exposedByDefault=false",
          "--providers.consulcatalog.watch=true",
        ]
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
