# Two instances of a small HTTP service, each on its own port. Change the file and run it again:
#
#     bin/drover job run examples/hello.drover.hcl

variable "greeting" {
  type    = string
  default = "hello"
}

job "hello" {
  type = "service"

  group "web" {
    count = 2

    network {
      port "http" {}
    }

    restart {
      attempts = 2
      interval = "1m"
      delay    = "1s"
      mode     = "fail"
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args = ["-e", <<-SCRIPT
          const { createServer } = require("node:http");
          const port = Number(process.env.NOMAD_PORT_http);
          createServer((request, answer) => {
            console.log(request.method, request.url);
            answer.end(process.env.GREETING + " from " + process.env.NOMAD_ALLOC_NAME + "\n");
          }).listen(port, process.env.NOMAD_IP_http, () => console.log("listening on port " + port));
        SCRIPT
        ]
      }

      env {
        GREETING = var.greeting
      }

      resources {
        cpu    = 100
        memory = 64
      }

      kill_timeout = "2s"
    }
  }
}
