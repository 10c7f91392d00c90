# Runs nginx in front of the service web, and reloads it whenever the healthy instances change.
# The program nginx must be installed on the node. See docs/load-balancers.md.

variable "port" {
  type    = number
  default = 8081
}

job "nginx" {
  group "nginx" {
    network {
      port "http" {
        static = var.port
      }
    }

    task "nginx" {
      driver = "raw_exec"

      config {
        command = "/usr/sbin/nginx"
        args    = ["-p", "${NOMAD_TASK_DIR}", "-c", "nginx.conf", "-e", "stderr"]
      }

      template {
        destination   = "local/nginx.conf"
        change_mode   = "signal"
        change_signal = "SIGHUP"
        splay         = "0s"

        wait {
          min = "500ms"
          max = "2s"
        }

        data = <<-EOT
          {{! A template that begins with this kind of comment is written in Handlebars. }}
          daemon off;
          pid nginx.pid;
          events {}

          http {
            access_log off;
            client_body_temp_path body;
            proxy_temp_path proxy;
            fastcgi_temp_path fastcgi;
            scgi_temp_path scgi;
            uwsgi_temp_path uwsgi;

            upstream web {
              {{#each (service "live.web")}}
              server {{Address}}:{{Port}} weight={{Weights.Passing}};
              {{else}}
              # nginx refuses an upstream without servers.
              server 127.0.0.1:1 down;
              {{/each}}
            }

            server {
              listen {{env "NOMAD_ADDR_http"}};
              location / {
                proxy_pass http://web;
              }
            }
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
