variable "location" {
  description = "A DigitalOcean datacenter, such as ams3. It cannot be changed later."
  type        = string
}

variable "ssh_key_fingerprints" {
  description = "SSH keys of the DigitalOcean account. Terraform delivers the secrets with one of them, which `ssh` must find by itself."
  type        = list(string)

  validation {
    condition     = length(var.ssh_key_fingerprints) > 0 && length(var.ssh.cidrs) > 0
    error_message = "DigitalOcean has no secret store, so Terraform delivers the secrets with SSH. Name a key in ssh_key_fingerprints, and add the address of this machine to ssh.cidrs."
  }
}

variable "image" {
  description = "The slug or the id of an image with Debian 12 and cloud-init."
  type        = string
  default     = "debian-12-x64"
}
