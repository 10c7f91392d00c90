# Runs HAProxy in front of the service web, and reloads it whenever the healthy instances change.
# The program haproxy must be installed on the node. See docs/load-balancers.md.

variable "port" {
  type    = number
  default = 8080
}

job "haproxy" {
  group "haproxy" {
    network {
      port "http" {
        static = var.port
      }
    }

    task "haproxy" {
      driver = "raw_exec"

      # With -W, a master process starts new workers on SIGUSR2, and the old workers finish their requests.
      config {
        command = "/usr/sbin/haproxy"
        args    = ["-W", "-db", "-f", "${NOMAD_TASK_DIR}/haproxy.cfg"]
      }

      template {
        destination   = "local/haproxy.cfg"
        change_mode   = "signal"
        change_signal = "SIGUSR2"
        splay         = "0s"

        wait {
          min = "500ms"
          max = "2s"
        }

        data = <<-EOT
          global
            maxconn 256
            hard-stop-after 1m

          defaults
            mode http
            option redispatch
            option idle-close-on-response
            timeout connect 5s
            timeout client 30s
            timeout server 30s

          listen web
            bind {{ env "NOMAD_ADDR_http" }}
            balance roundrobin
            {{- range $index, $_ := service "live.web" }}
            server web{{ $index }} {{ .Address }}:{{ .Port }} weight {{ .Weights.Passing }}
            {{- end }}
        EOT
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
