# A service that registers in Consul, reads its greeting from Consul, and gets its own database user from Vault.
# demo.cjs starts everything that this job needs.

job "shop" {
  group "shop" {
    network {
      port "http" {}
    }

    service {
      name = "shop"
      port = "http"

      check {
        type     = "http"
        path     = "/"
        interval = "2s"
        timeout  = "5s"
      }
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "node"
        args    = ["local/shop.cjs"]
      }

      # The task logs in with its identity. Only its template needs the token.
      vault {
        role         = "shop"
        env          = false
        disable_file = true
        change_mode  = "noop"
      }

      template {
        destination = "local/shop.cjs"
        data        = file("shop.cjs")
      }

      # The service reads this file for each request, so it needs neither a restart nor a signal.
      template {
        destination = "secrets/settings.json"
        perms       = "600"
        change_mode = "noop"

        wait {
          min = "200ms"
          max = "1s"
        }

        data = <<-EOT
          {
            {{- range service "postgres" }}
            "host": {{ toJSON .Address }},
            "port": {{ .Port }},
            {{- end }}
            {{- with secret "database/creds/shop" }}
            "user": {{ toJSON .Data.username }},
            "password": {{ toJSON .Data.password }},
            {{- end }}
            "greeting": {{ key "shop/greeting" | toJSON }}
          }
        EOT
      }

      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
