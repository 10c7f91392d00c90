# A small HTTP service that registers in Consul. Each load balancer in this folder sends its requests to it.
# See docs/load-balancers.md.

job "web" {
  group "web" {
    count = 2

    network {
      port "http" {}
    }

    update {
      min_healthy_time = "1s"
    }

    # An instance keeps serving for this time after it has left the catalog, so that the load balancers can reload.
    shutdown_delay = "5s"

    service {
      name = "web"
      port = "http"

      tags = [
        # Fabio reads its routes from tags with this prefix.
        "urlprefix-/",
        # Traefik reads these.
        "traefik.enable=true",
        "traefik.http.routers.web.rule=PathPrefix(`/`)",
        # The templates of HAProxy and nginx select the instances with this tag.
        "live",
      ]

      # A canary has none of those tags, so it gets no requests until it is promoted.
      canary_tags = ["canary"]

      check {
        type     = "http"
        path     = "/"
        interval = "1s"
        timeout  = "5s"
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args = ["-e", <<-SCRIPT
          const { NOMAD_ALLOC_NAME, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
          require("node:http")
            .createServer((request, answer) => answer.end(NOMAD_ALLOC_NAME + "\n"))
            .listen(Number(NOMAD_PORT_http), NOMAD_IP_http);
        SCRIPT
        ]
      }

      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
