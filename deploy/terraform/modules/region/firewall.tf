locals {
  ports = { ssh = 22, http = 4646, rpc = 4647, gossip = 4648 }

  server_cidrs = [for address in concat(values(var.server_addresses), values(local.foreign_servers)[*].address) : "${address}/32"]
  client_cidrs = [for address in var.client_addresses : "${address}/32"]

  # A rule admits the private addresses of the roles in `from`, and the public ranges in `cidrs`.
  # The role "balancer" stands for the addresses from which the load balancer checks or connects.
  listeners = merge(
    { api = { role = "server", protocol = "tcp", port = local.ports.http, from = ["balancer"], cidrs = var.api_cidrs } },
    { for port in var.application_ports :
      "application-${port}" => { role = "client", protocol = "tcp", port = port, from = ["balancer"], cidrs = var.application_cidrs }
    },
  )

  port_rules = merge(
    local.listeners,
    {
      rpc        = { role = "server", protocol = "tcp", port = local.ports.rpc, from = ["server", "client"], cidrs = concat(local.server_cidrs, local.client_cidrs) }
      gossip-tcp = { role = "server", protocol = "tcp", port = local.ports.gossip, from = ["server"], cidrs = local.server_cidrs }
      gossip-udp = { role = "server", protocol = "udp", port = local.ports.gossip, from = ["server"], cidrs = local.server_cidrs }
    },
    # Clients without a public address are reached by jumping through a server.
    { for role, from in { server = [], client = ["server"] } :
      "ssh-${role}" => { role = role, protocol = "tcp", port = local.ports.ssh, from = from, cidrs = var.ssh.cidrs } if length(var.ssh.cidrs) > 0
    },
  )

  firewall_rules = merge(
    { for name, rule in local.port_rules : name => merge(rule, { last_port = rule.port }) },
    { for protocol in ["tcp", "udp"] :
      "tasks-${protocol}" => { role = "client", protocol = protocol, port = 1, last_port = 65535, from = ["client"], cidrs = [] }
    },
  )
}
