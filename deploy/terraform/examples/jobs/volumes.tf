# Destroying this resource deletes the data of the volume.
resource "nomad_dynamic_host_volume" "uploads" {
  name      = "uploads"
  namespace = nomad_namespace.shop.name
  plugin_id = "mkdir"

  capability {
    access_mode     = "single-node-writer"
    attachment_mode = "file-system"
  }
}

variable "existing_folder" {
  description = "A folder on a node that is registered as a host volume."
  type        = object({ node_id = string, path = string })
  default     = null
}

resource "nomad_dynamic_host_volume_registration" "archive" {
  count = var.existing_folder == null ? 0 : 1

  name      = "archive"
  namespace = nomad_namespace.shop.name
  node_id   = var.existing_folder.node_id
  host_path = var.existing_folder.path

  capability {
    access_mode     = "single-node-reader-only"
    attachment_mode = "file-system"
  }
}

variable "csi" {
  description = "A running CSI plugin, and the id that its storage system has for an existing disk."
  type        = object({ plugin_id = string, existing_disk_id = string })
  default     = null
}

# Destroying this resource deletes the disk.
resource "nomad_csi_volume" "database" {
  count = var.csi == null ? 0 : 1

  volume_id    = "database"
  name         = "database"
  namespace    = nomad_namespace.shop.name
  plugin_id    = var.csi.plugin_id
  capacity_min = "10 GiB"

  capability {
    access_mode     = "single-node-writer"
    attachment_mode = "file-system"
  }
}

resource "nomad_csi_volume_registration" "catalog" {
  count = var.csi == null ? 0 : 1

  volume_id   = "catalog"
  name        = "catalog"
  namespace   = nomad_namespace.shop.name
  plugin_id   = var.csi.plugin_id
  external_id = var.csi.existing_disk_id

  capability {
    access_mode     = "single-node-writer"
    attachment_mode = "file-system"
  }
}
