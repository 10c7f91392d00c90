# Two federated regions on this machine, and a job that runs in both. README.md explains how to use them.

terraform {
  required_version = ">= 1.9"
}

variable "eu" {
  description = "The number of servers (1, 3 or 5) and of clients in the region eu."
  type        = object({ servers = optional(number, 1), clients = optional(number, 1) })
  default     = {}
}

variable "us" {
  description = "The number of servers (1, 3 or 5) and of clients in the region us."
  type        = object({ servers = optional(number, 1), clients = optional(number, 1) })
  default     = {}
}

variable "first_port" {
  description = "The first of the 400 ports that the regions use."
  type        = number
  default     = 7200
}

variable "program" {
  description = "The absolute path of the command drover. The default is the one in this clone."
  type        = string
  default     = null
}

locals {
  program = coalesce(var.program, abspath("${path.module}/../../../../bin/drover"))
  ca_file = "${module.trust.folder}/drover-agent-ca.pem"

  # The job needs no Docker, because it runs with the rights of its client.
  client_config = <<-HCL
    plugin "raw_exec" {
      config {
        enabled = true
      }
    }
  HCL
}

module "trust" {
  source  = "../../modules/local/trust"
  program = local.program
}

module "eu" {
  source       = "../../modules/local"
  region       = "eu"
  trust        = module.trust.trust
  federation   = module.federation.federation
  servers      = { count = var.eu.servers }
  client_pools = { default = { count = var.eu.clients, config = local.client_config } }

  program    = local.program
  first_port = var.first_port
  token      = module.trust.token
}

module "us" {
  source       = "../../modules/local"
  region       = "us"
  trust        = module.trust.trust
  federation   = module.federation.federation
  servers      = { count = var.us.servers }
  client_pools = { default = { count = var.us.clients, config = local.client_config } }

  program    = local.program
  first_port = var.first_port + 200
  token      = module.trust.token
}

module "federation" {
  source               = "../../modules/federation"
  regions              = [module.eu.peer, module.us.peer]
  authoritative_region = "eu"
}

module "bootstrap" {
  source        = "../../modules/bootstrap"
  api           = module.eu.api
  other_regions = ["us"]
  token         = module.trust.token
}

# examples/jobs shows how to manage jobs with a provider. This example does without one, so that it needs no download.
resource "terraform_data" "job" {
  triggers_replace = [filesha256("${path.module}/hello.drover.hcl"), module.eu.api, module.us.api]

  provisioner "local-exec" {
    interpreter = [local.program, "job", "run"]
    command     = "${path.module}/hello.drover.hcl"

    environment = {
      DROVER_ADDR            = module.eu.api.address
      DROVER_CACERT          = local.ca_file
      DROVER_TLS_SERVER_NAME = module.eu.api.tls_server_name
      DROVER_REGION          = "eu"
      DROVER_NAMESPACE       = "default"
      DROVER_TOKEN           = module.bootstrap.token
    }
  }
}

output "token" {
  description = "The management token of both regions."
  value       = module.bootstrap.token
  sensitive   = true
}

output "usage" {
  description = "Commands to paste into a shell."
  value       = <<-TEXT
    export PATH='${dirname(local.program)}':"$PATH"
    export DROVER_ADDR=${module.eu.api.address}
    export DROVER_CACERT='${local.ca_file}'
    export DROVER_TOKEN="$(cat '${module.trust.folder}/token')"

    drover server members
    drover job status -all-regions hello
    for region in eu us; do
      curl -s $(drover service info -region $region -t '{{range .}}http://{{.Address}}:{{.Port}} {{end}}' hello)
    done
  TEXT
}
