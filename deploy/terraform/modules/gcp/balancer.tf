resource "google_compute_address" "balancer" {
  project = var.project
  region  = local.location
  name    = "${local.prefix}-balancer"
}

resource "google_compute_instance_group" "this" {
  for_each = { for pair in setproduct(local.roles, range(3)) : join("-", pair) => pair[1] }

  project = var.project
  name    = "${local.prefix}-${each.key}"
  zone    = var.zones[each.value]
  network = google_compute_network.this.id

  lifecycle {
    ignore_changes = [instances]
  }
}

resource "google_compute_instance_group_membership" "machine" {
  for_each = local.machines

  project        = var.project
  zone           = var.zones[each.value.zone]
  instance_group = google_compute_instance_group.this["${each.value.role}-${each.value.zone}"].name
  instance       = google_compute_instance.machine[each.key].self_link

  # A replacement has the same link as the machine before it, but is not in the group.
  lifecycle {
    replace_triggered_by = [google_compute_instance.machine[each.key].instance_id]
  }
}

resource "google_compute_region_health_check" "this" {
  for_each = module.region.listeners

  project = var.project
  region  = local.location
  name    = "${local.prefix}-${each.key}"

  tcp_health_check {
    port = each.value.port
  }
}

resource "google_compute_region_backend_service" "this" {
  for_each = module.region.listeners

  project               = var.project
  region                = local.location
  name                  = "${local.prefix}-${each.key}"
  load_balancing_scheme = "EXTERNAL"
  protocol              = "TCP"
  health_checks         = [google_compute_region_health_check.this[each.key].id]

  dynamic "backend" {
    for_each = range(3)

    content {
      group          = google_compute_instance_group.this["${each.value.role}-${backend.value}"].self_link
      balancing_mode = "CONNECTION"
    }
  }
}

# This balancer keeps the caller's address, so the firewall of the machines decides who may connect.
resource "google_compute_forwarding_rule" "this" {
  for_each = module.region.listeners

  project               = var.project
  region                = local.location
  name                  = "${local.prefix}-${each.key}"
  load_balancing_scheme = "EXTERNAL"
  ip_address            = google_compute_address.balancer.address
  ip_protocol           = "TCP"
  ports                 = [each.value.port]
  backend_service       = google_compute_region_backend_service.this[each.key].id
}
