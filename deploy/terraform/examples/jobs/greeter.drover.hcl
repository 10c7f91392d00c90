variable "namespace" {
  type    = string
  default = "default"
}

job "greeter" {
  namespace = var.namespace

  group "greeter" {
    task "greet" {
      driver = "raw_exec"

      config {
        command = "sh"
        args    = ["-c", "while true; do cat local/greeting; sleep 5; done"]
      }

      template {
        destination = "local/greeting"
        data        = "{{ with nomadVar \"nomad/jobs/greeter\" }}{{ .greeting }}{{ end }}\n"
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
