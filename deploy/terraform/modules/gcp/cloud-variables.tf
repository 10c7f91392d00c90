variable "project" {
  description = "The id of the project. Its APIs for Compute Engine, IAM and Secret Manager must be enabled."
  type        = string
}

variable "zones" {
  description = "Three zones of one Google Cloud region. They cannot be changed later."
  type        = list(string)

  validation {
    condition     = length(var.zones) == 3 && length(distinct(var.zones)) == 3 && length(distinct([for zone in var.zones : replace(zone, "/-[a-z]$/", "")])) == 1
    error_message = "zones must name three different zones of one region, such as us-east1-b, us-east1-c and us-east1-d."
  }
}

variable "image" {
  description = "An image or an image family with Debian 12."
  type        = string
  default     = "debian-cloud/debian-12"
}
