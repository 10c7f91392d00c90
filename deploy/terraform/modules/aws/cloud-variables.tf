variable "zones" {
  description = "Three availability zones in the provider's region. They cannot be changed later."
  type        = list(string)

  validation {
    condition     = length(var.zones) == 3 && length(distinct(var.zones)) == 3
    error_message = "zones must name three different availability zones, such as eu-west-1a, eu-west-1b and eu-west-1c."
  }
}

variable "image" {
  description = "The id of an AMI with Debian 12 and cloud-init. The default is Debian's newest image for amd64."
  type        = string
  default     = null
}
