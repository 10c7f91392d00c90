locals {
  # https://cloud.google.com/load-balancing/docs/health-check-concepts#ip-ranges
  health_check_cidrs = ["35.191.0.0/16", "209.85.152.0/22", "209.85.204.0/22"]
  rules              = module.region.firewall_rules
}

resource "google_compute_network" "this" {
  project                 = var.project
  name                    = local.prefix
  auto_create_subnetworks = false
}

resource "google_compute_subnetwork" "this" {
  project                  = var.project
  region                   = local.location
  name                     = local.prefix
  network                  = google_compute_network.this.id
  ip_cidr_range            = var.network_cidr
  private_ip_google_access = true
}

resource "google_compute_address" "server" {
  for_each = module.region.server_names

  project = var.project
  region  = local.location
  name    = "${var.name}-${each.key}"
}

resource "google_compute_address" "nat" {
  project = var.project
  region  = local.location
  name    = "${local.prefix}-nat"
}

resource "google_compute_router" "this" {
  project = var.project
  region  = local.location
  name    = local.prefix
  network = google_compute_network.this.id
}

resource "google_compute_router_nat" "this" {
  project                             = var.project
  region                              = local.location
  name                                = local.prefix
  router                              = google_compute_router.this.name
  nat_ip_allocate_option              = "MANUAL_ONLY"
  nat_ips                             = [google_compute_address.nat.self_link]
  source_subnetwork_ip_ranges_to_nat  = "ALL_SUBNETWORKS_ALL_IP_RANGES"
  enable_dynamic_port_allocation      = true
  enable_endpoint_independent_mapping = false
}

resource "google_compute_firewall" "roles" {
  for_each = { for name, rule in local.rules : name => rule if length(setintersection(rule.from, local.roles)) > 0 }

  project                 = var.project
  name                    = "${local.prefix}-${each.key}-roles"
  network                 = google_compute_network.this.id
  source_service_accounts = [for role in each.value.from : google_service_account.role[role].email]
  target_service_accounts = [google_service_account.role[each.value.role].email]

  allow {
    protocol = each.value.protocol
    ports    = [join("-", distinct([each.value.port, each.value.last_port]))]
  }
}

# A rule without any source would admit the whole internet.
resource "google_compute_firewall" "ranges" {
  for_each = { for name, rule in local.rules : name => rule if contains(rule.from, "balancer") || length(rule.cidrs) > 0 }

  project                 = var.project
  name                    = "${local.prefix}-${each.key}-ranges"
  network                 = google_compute_network.this.id
  source_ranges           = concat(each.value.cidrs, contains(each.value.from, "balancer") ? local.health_check_cidrs : [])
  target_service_accounts = [google_service_account.role[each.value.role].email]

  allow {
    protocol = each.value.protocol
    ports    = [join("-", distinct([each.value.port, each.value.last_port]))]
  }
}
