# One example for each kind of resource of the provider hashicorp/nomad that Drover supports. The tests cannot install
# this provider, so they check these files only against its schema. README.md has the details.

terraform {
  required_version = ">= 1.9"

  required_providers {
    nomad = {
      source  = "hashicorp/nomad"
      version = "~> 2.5"
    }
  }
}

variable "address" {
  description = "The address of the API. The default is that of examples/laptop."
  type        = string
  default     = "https://127.0.0.1:7200"
}

variable "region" {
  description = "The region in which the job runs."
  type        = string
  default     = "eu"
}

# The provider reads the token and the certificate authority from NOMAD_TOKEN and NOMAD_CACERT.
provider "nomad" {
  address = var.address
  region  = var.region
}
