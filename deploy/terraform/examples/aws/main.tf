# One region on AWS, with three servers and two clients.
# docs/terraform.md explains how to use it. The tests do not apply it to a real cloud.

terraform {
  required_version = ">= 1.9"

  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.17" }
  }
}

provider "aws" {
  region = "eu-west-1"
}

variable "package" {
  description = "The address of Drover's .deb file for amd64, and its checksum from SHA256SUMS."
  type        = object({ url = string, sha256 = string })
}

variable "admin_cidr" {
  description = "The public address of this machine, such as 203.0.113.7/32. The API admits nobody else."
  type        = string
}

module "trust" {
  source = "../../modules/trust"
}

module "eu" {
  source = "../../modules/aws"

  zones = ["eu-west-1a", "eu-west-1b", "eu-west-1c"]

  region            = "eu"
  trust             = module.trust.trust
  package           = var.package
  servers           = { count = 3 }
  client_pools      = { default = { count = 2 } }
  api_cidrs         = [var.admin_cidr]
  application_ports = [80]
}

module "bootstrap" {
  source = "../../modules/bootstrap"

  api   = module.eu.api
  token = module.trust.token
}

output "address" {
  description = "The value for DROVER_ADDR."
  value       = module.eu.api.address
}

output "ca_cert_pem" {
  description = "The content of the file that DROVER_CACERT names."
  value       = module.eu.api.ca_cert_pem
}

output "token" {
  description = "The value for DROVER_TOKEN."
  value       = module.bootstrap.token
  sensitive   = true
}

output "application_host" {
  description = "Where port 80 of the clients answers."
  value       = module.eu.application_host
}

output "outdated_machines" {
  description = "The machines that ../../roll would replace."
  value       = module.eu.outdated_machines
}
