# A service whose new versions get their traffic in steps, first in eu and then in us.

variable "release" {
  type = string
}

variable "error_percent" {
  type    = string
  default = "0"
}

job "api" {
  multiregion {
    strategy {
      on_failure = "fail_all"
    }

    region "eu" {}
    region "us" {}
  }

  group "api" {
    update {
      min_healthy_time = "1s"

      # The times are short for the demo. The defaults suit a real service better.
      progressive {
        steps      = [20, 50, 100]
        interval   = "3s"
        warm_up    = "1s"
        max_errors = 3
      }
    }

    network {
      port "http" {}
    }

    service {
      name     = "api"
      port     = "http"
      provider = "nomad"

      check {
        type     = "http"
        path     = "/health"
        interval = "1s"
        timeout  = "5s"
      }

      connect {
        sidecar_service {}
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = [abspath("service.cjs")]
      }

      env {
        RELEASE       = var.release
        ERROR_PERCENT = var.error_percent
      }

      resources {
        cpu    = 50
        memory = 64
      }
    }
  }
}
