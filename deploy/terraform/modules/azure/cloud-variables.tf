variable "location" {
  description = "An Azure location with three availability zones, such as westeurope. It cannot be changed later."
  type        = string
}

variable "image" {
  description = "The id of an image with Debian 12 and cloud-init. The default is Debian's newest image for amd64."
  type        = string
  default     = null
}

variable "vault_administrators" {
  description = "The object ids of all users, groups and service principals that run Terraform. The default is the present caller."
  type        = list(string)
  default     = []
}
