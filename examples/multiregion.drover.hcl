# One service in three regions, which are deployed one after the other. docs/multiregion.md explains it.
#
#     bin/drover cluster -regions eu,us,ap
#     bin/drover job run examples/multiregion.drover.hcl

variable "greeting" {
  type    = string
  default = "hello"
}

job "greeter" {
  multiregion {
    strategy {
      max_parallel = 1
      on_failure   = "fail_all"
    }

    region "eu" {
      count = 2

      meta {
        city = "Lisbon"
      }
    }

    region "us" {
      count = 1
    }

    region "ap" {
      count = 1
    }
  }

  meta {
    city = "somewhere"
  }

  group "web" {
    # Each region replaces a count of 0 with its own.
    count = 0

    update {
      max_parallel     = 2
      min_healthy_time = "1s"
      auto_revert      = true
    }

    task "greet" {
      driver = "raw_exec"

      config {
        command = "/bin/sh"
        args    = ["-c", "echo ${var.greeting} from $NOMAD_META_city in $NOMAD_REGION; exec sleep 86400"]
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
