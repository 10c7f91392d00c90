resource "digitalocean_vpc" "this" {
  name     = local.prefix
  region   = var.location
  ip_range = var.network_cidr
}

resource "digitalocean_tag" "role" {
  for_each = local.roles

  name = "${local.prefix}-${each.key}"
}

resource "digitalocean_reserved_ip" "server" {
  for_each = module.region.server_names

  region = var.location

  lifecycle {
    ignore_changes = [droplet_id]
  }
}

resource "digitalocean_reserved_ip_assignment" "server" {
  for_each = module.region.server_names

  ip_address = digitalocean_reserved_ip.server[each.key].ip_address
  droplet_id = digitalocean_droplet.machine[each.key].id
}

# A balancer serves one tag, so the API and the applications each have their own.
resource "digitalocean_loadbalancer" "role" {
  for_each = { for listener in module.region.listeners : listener.role => listener... }

  name        = "${local.prefix}-${each.key}"
  region      = var.location
  vpc_uuid    = digitalocean_vpc.this.id
  droplet_tag = digitalocean_tag.role[each.key].name

  dynamic "forwarding_rule" {
    for_each = each.value

    content {
      entry_protocol  = "tcp"
      entry_port      = forwarding_rule.value.port
      target_protocol = "tcp"
      target_port     = forwarding_rule.value.port
    }
  }

  healthcheck {
    protocol               = "tcp"
    port                   = min(each.value[*].port...)
    check_interval_seconds = 5
    healthy_threshold      = 2
    unhealthy_threshold    = 2
  }

  # An empty list of allowed ranges would admit everybody.
  firewall {
    allow = [for cidr in each.value[0].cidrs : "cidr:${cidr}"]
    deny  = length(each.value[0].cidrs) == 0 ? ["cidr:0.0.0.0/0"] : []
  }
}

resource "digitalocean_firewall" "role" {
  for_each = local.roles

  name = "${local.prefix}-${each.key}"
  tags = [digitalocean_tag.role[each.key].name]

  dynamic "inbound_rule" {
    for_each = [for rule in module.region.firewall_rules : rule if rule.role == each.key]

    content {
      protocol    = inbound_rule.value.protocol
      port_range  = join("-", distinct([inbound_rule.value.port, inbound_rule.value.last_port]))
      source_tags = [for role in inbound_rule.value.from : digitalocean_tag.role[role].name if role != "balancer"]
      # The balancer is a proxy with its own firewall, so its callers need no access to the droplets.
      source_addresses          = contains(inbound_rule.value.from, "balancer") ? [] : inbound_rule.value.cidrs
      source_load_balancer_uids = contains(inbound_rule.value.from, "balancer") ? [digitalocean_loadbalancer.role[each.key].id] : []
    }
  }

  dynamic "outbound_rule" {
    for_each = { tcp = "1-65535", udp = "1-65535", icmp = null }

    content {
      protocol              = outbound_rule.key
      port_range            = outbound_rule.value
      destination_addresses = ["0.0.0.0/0"]
    }
  }
}
