# A region whose agents are processes on this machine. Terraform describes the agents, and agents.cjs starts, restarts
# and removes them in a safe order.

terraform {
  required_version = ">= 1.9"
}

locals {
  host   = "127.0.0.1"
  folder = abspath("${var.folder}/${var.name}-${var.region}")

  server_ports = {
    for index in range(var.servers.count) : "${var.region}-server-${index + 1}" => {
      http = var.first_port + 3 * index
      rpc  = var.first_port + 3 * index + 1
      serf = var.first_port + 3 * index + 2
    }
  }
  own_servers = { for name, ports in local.server_ports : name => { address = local.host, gossip_port = ports.serf } }
  all_servers = var.federation == null ? local.own_servers : var.federation.servers
  join = {
    server = [for server in local.all_servers : "${server.address}:${server.gossip_port}"]
    client = [for ports in local.server_ports : "${local.host}:${ports.rpc}"]
  }

  servers = [for name, ports in local.server_ports : { name = name, role = "server", ports = ports, pool = null, config = var.servers.config }]
  clients = flatten([
    for pool, settings in var.client_pools : [
      for index in range(settings.count) :
      { name = "${var.region}-${pool}-${index + 1}", role = "client", ports = null, pool = pool, config = settings.config }
    ]
  ])

  agents = [
    for agent in concat(local.servers, local.clients) : {
      name = agent.name
      role = agent.role
      port = try(agent.ports.http, null)
      # An agent reads its files in alphabetical order, and later settings win.
      files = {
        "agent.hcl" = templatefile("${path.module}/../region/files/agent.hcl.tftpl", {
          name                 = agent.name
          machine              = { role = agent.role, pool = agent.pool, zone = 0 }
          region               = var.region
          server_count         = var.servers.count
          authoritative_region = try(var.federation.authoritative_region, var.region)
          dns_names            = []
          public_address       = ""
          private_interface    = null
          join                 = local.join[agent.role]
        })
        "local.hcl" = templatefile("${path.module}/local.hcl.tftpl", merge(agent, { folder = "${local.folder}/${agent.name}" }))
        "user.hcl"  = agent.config
      }
    }
  ]

  description = {
    region          = var.region
    program         = var.program
    firstPort       = var.first_port
    certificateDays = var.certificate_days
    agents          = local.agents
  }
}

# Only the end of this resource removes the region. It is separate from the next one, which every change replaces.
resource "terraform_data" "region" {
  triggers_replace = [local.folder, var.first_port, sha256(jsonencode(var.trust))]
  input            = { folder = local.folder, address = "https://${local.host}:${var.first_port}" }

  provisioner "local-exec" {
    when        = destroy
    interpreter = ["node", "${path.module}/agents.cjs"]
    command     = "destroy"
    environment = { FOLDER = self.output.folder }
  }
}

resource "terraform_data" "agents" {
  triggers_replace = [terraform_data.region.id, local.description]

  provisioner "local-exec" {
    interpreter = ["node", "${path.module}/agents.cjs"]
    command     = "apply"

    environment = {
      FOLDER      = local.folder
      DESCRIPTION = jsonencode(local.description)
      SECRETS     = jsonencode({ trust = var.trust, token = var.token })
    }
  }
}
