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

      # The master process of HAProxy can miss a signal while it reloads, so this script runs one reload after the other.
      # Each new process takes over the sockets of the old one, which finishes its requests.
      config {
        command = "/bin/sh"
        args = ["-c", <<-SCRIPT
          trap 'changed=yes' USR2
          trap 'kill $(cat haproxy.pid); exit' INT TERM
          cd local
          start() { /usr/sbin/haproxy -D -f haproxy.cfg -p haproxy.pid "$@"; }
          start || exit 1
          while kill -0 $(cat haproxy.pid); do
            if [ -n "$changed" ]; then
              changed=
              start -x haproxy.sock -sf $(cat haproxy.pid)
            else
              sleep 1 & wait
            fi
          done
          exit 1
        SCRIPT
        ]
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
            stats socket unix@haproxy.sock mode 600 level admin expose-fd listeners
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
