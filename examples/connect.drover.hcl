# Two services that talk through the mesh. The node needs Consul, Envoy and Node; see docs/connect.md.
#
#     consul agent -dev &
#     bin/drover agent -dev &
#     bin/drover job run examples/connect.drover.hcl
#     bin/drover alloc logs -job -group visitor -task visitor -f connect
#     consul intention create -deny visitor greeter

job "connect" {
  update {
    min_healthy_time = "1s"
  }

  group "greeter" {
    count          = 2
    shutdown_delay = "1s"

    network {
      port "http" {}
    }

    service {
      name = "greeter"
      port = "http"

      connect {
        sidecar_service {}
      }

      check {
        type     = "http"
        path     = "/"
        expose   = true
        interval = "2s"
        timeout  = "5s"
      }
    }

    task "greeter" {
      driver = "raw_exec"

      # The server listens only on the loopback interface, so other machines have to come through its sidecar.
      config {
        command = "node"
        args = ["-e", <<-JS
          const { NOMAD_ALLOC_INDEX: index, NOMAD_PORT_http: port } = process.env;
          http.createServer((_, answer) => answer.end("Hello from greeter " + index)).listen(port, "127.0.0.1");
        JS
        ]
      }
    }
  }

  group "visitor" {
    shutdown_delay = "1s"

    network {}

    service {
      name = "visitor"

      connect {
        sidecar_service {
          proxy {
            upstreams {
              destination_name = "greeter"
            }
          }
        }
      }
    }

    task "visitor" {
      driver = "raw_exec"

      config {
        command = "node"
        args = ["-e", <<-JS
          const url = "http://" + process.env.NOMAD_UPSTREAM_ADDR_greeter;
          const visit = () => http.get(url, { agent: false }, (answer) => answer.on("data", (text) => console.log(String(text))));
          setInterval(() => visit().on("error", (error) => console.log("No answer:", error.message)), 1000);
        JS
        ]
      }
    }
  }
}
