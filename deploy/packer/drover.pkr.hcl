# Debian 12 images for x86-64 on which Drover is installed, but neither configured nor started.

packer {
  required_version = ">= 1.10"

  required_plugins {
    amazon        = { source = "github.com/hashicorp/amazon", version = "~> 1.3" }
    googlecompute = { source = "github.com/hashicorp/googlecompute", version = "~> 1.1" }
    azure         = { source = "github.com/hashicorp/azure", version = "~> 2.1" }
    digitalocean  = { source = "github.com/digitalocean/digitalocean", version = "~> 1.4" }
  }
}

variable "package" {
  description = "The path of the .deb for amd64 that `npm run package` has built."
  type        = string
}

variable "location" {
  description = "Where the image is built: a region of AWS or DigitalOcean, a zone of Google Cloud, or a location of Azure."
  type        = string
}

variable "gcp_project" {
  description = "The project of Google Cloud that owns the image."
  type        = string
  default     = ""
}

variable "azure_resource_group" {
  description = "The existing resource group of Azure that holds the image."
  type        = string
  default     = ""
}

locals {
  image_name = "drover-${formatdate("YYYYMMDD-hhmmss", timestamp())}"
}

source "amazon-ebs" "aws" {
  region        = var.location
  ami_name      = local.image_name
  instance_type = "t3.small"
  encrypt_boot  = true
  imds_support  = "v2.0"

  ssh_username              = "admin"
  ssh_clear_authorized_keys = true

  source_ami_filter {
    # This account belongs to the Debian project.
    owners      = ["136693071363"]
    filters     = { name = "debian-12-amd64-*" }
    most_recent = true
  }
}

source "googlecompute" "gcp" {
  project_id              = var.gcp_project
  zone                    = var.location
  image_name              = local.image_name
  image_family            = "drover"
  machine_type            = "e2-small"
  source_image_family     = "debian-12"
  source_image_project_id = ["debian-cloud"]

  ssh_username              = "packer"
  ssh_clear_authorized_keys = true
}

source "azure-arm" "azure" {
  use_azure_cli_auth                = true
  location                          = var.location
  managed_image_name                = local.image_name
  managed_image_resource_group_name = var.azure_resource_group
  vm_size                           = "Standard_B2s"
  os_type                           = "Linux"
  image_publisher                   = "Debian"
  image_offer                       = "debian-12"
  image_sku                         = "12-gen2"

  ssh_clear_authorized_keys = true
}

source "digitalocean" "digitalocean" {
  region        = var.location
  snapshot_name = local.image_name
  size          = "s-1vcpu-1gb"
  image         = "debian-12-x64"

  ssh_username              = "root"
  ssh_clear_authorized_keys = true
}

build {
  sources = [
    "source.amazon-ebs.aws",
    "source.googlecompute.gcp",
    "source.azure-arm.azure",
    "source.digitalocean.digitalocean",
  ]

  provisioner "file" {
    source      = var.package
    destination = "/tmp/drover.deb"
  }

  provisioner "shell" {
    script          = "${path.root}/install.sh"
    execute_command = "sudo sh '{{ .Path }}'"
  }

  # Azure starts machines only from an image whose provisioning user has been removed.
  provisioner "shell" {
    only            = ["azure-arm.azure"]
    inline          = ["waagent -force -deprovision+user", "sync"]
    execute_command = "sudo sh -e '{{ .Path }}'"
  }
}
