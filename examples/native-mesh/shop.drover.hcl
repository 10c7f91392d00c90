# Three services in the native mesh. Both web and stranger try to call api, and intentions decide who may.

job "shop" {
  dynamic "group" {
    for_each = { api = [], web = ["api"], stranger = ["api"] }
    labels   = [group.key]

    content {
      network {
        port "http" {}
      }

      service {
        name = group.key
        port = "http"

        connect {
          sidecar_service {
            proxy {
              dynamic "upstreams" {
                for_each = group.value

                content {
                  destination_name = upstreams.value
                }
              }
            }
          }
        }
      }

      task "server" {
        driver = "raw_exec"

        config {
          command = "node"
          args    = [abspath("service.cjs")]
        }

        resources {
          cpu    = 50
          memory = 64
        }
      }
    }
  }
}
