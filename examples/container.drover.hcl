# A web server in a container, on a port that Drover chooses. The node needs Docker.
#
#     bin/drover job run examples/container.drover.hcl
#     bin/drover service info container

variable "image" {
  type    = string
  default = "busybox:1.36"
}

variable "greeting" {
  type    = string
  default = "hello"
}

job "container" {
  group "web" {
    shutdown_delay = "1s"

    network {
      port "http" {
        to = 8080
      }
    }

    service {
      name     = "container"
      provider = "nomad"
      port     = "http"

      check {
        type     = "http"
        path     = "/"
        interval = "1s"
        timeout  = "10s"
      }
    }

    update {
      min_healthy_time = "1s"
    }

    task "server" {
      driver = "docker"

      config {
        image   = var.image
        ports   = ["http"]
        init    = true
        command = "sh"
        args    = ["-c", "echo $GREETING >/local/index.html && exec httpd -f -v -p 8080 -h /local"]
      }

      env {
        GREETING = var.greeting
      }

      resources {
        cpu    = 100
        memory = 32
      }
    }
  }
}
