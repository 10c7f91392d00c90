# A federation of the region eu on AWS and the region us on Google Cloud.
# docs/terraform.md explains how to use it. The tests do not apply it to a real cloud.

terraform {
  required_version = ">= 1.9"

  required_providers {
    aws    = { source = "hashicorp/aws", version = "~> 6.17" }
    google = { source = "hashicorp/google", version = "~> 7.0" }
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

variable "project" {
  description = "The id of the Google Cloud project."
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
  federation        = module.federation.federation
  network_cidr      = "10.64.0.0/16"
  package           = var.package
  servers           = { count = 3 }
  client_pools      = { default = { count = 2 } }
  api_cidrs         = [var.admin_cidr]
  application_ports = [80]
}

module "us" {
  source = "../../modules/gcp"

  project = var.project
  zones   = ["us-east1-b", "us-east1-c", "us-east1-d"]

  region            = "us"
  trust             = module.trust.trust
  federation        = module.federation.federation
  network_cidr      = "10.65.0.0/16"
  package           = var.package
  servers           = { count = 3 }
  client_pools      = { default = { count = 2 } }
  api_cidrs         = [var.admin_cidr]
  application_ports = [80]
}

module "federation" {
  source = "../../modules/federation"

  regions              = [module.eu.peer, module.us.peer]
  authoritative_region = "eu"
}

module "bootstrap" {
  source = "../../modules/bootstrap"

  api           = module.eu.api
  token         = module.trust.token
  other_regions = [module.us.peer.region]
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

output "application_hosts" {
  description = "Where port 80 of the clients answers, by region."
  value       = { eu = module.eu.application_host, us = module.us.application_host }
}

output "outdated_machines" {
  description = "The machines that ../../roll would replace."
  value       = concat(module.eu.outdated_machines, module.us.outdated_machines)
}
