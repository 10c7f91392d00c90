resource "nomad_quota_specification" "shop" {
  name = "shop"

  limits {
    region = var.region

    region_limit {
      cpu       = 4000
      memory_mb = 8192
    }
  }
}

resource "nomad_namespace" "shop" {
  name        = "shop"
  description = "The services of the shop"
  quota       = nomad_quota_specification.shop.name
}

resource "nomad_node_pool" "batch" {
  name        = "batch"
  description = "Clients for work that can wait"

  scheduler_config {
    scheduler_algorithm = "binpack"
  }
}

resource "nomad_scheduler_config" "region" {
  scheduler_algorithm             = "spread"
  memory_oversubscription_enabled = true
}
