# The secrets that all regions of a federation share.

resource "tls_private_key" "authority" {
  algorithm   = "ECDSA"
  ecdsa_curve = "P256"
}

# A renewal keeps the key and the subject, so agents with the old and the new certificate accept each other.
resource "tls_self_signed_cert" "authority" {
  private_key_pem       = tls_private_key.authority.private_key_pem
  is_ca_certificate     = true
  allowed_uses          = ["cert_signing", "crl_signing", "digital_signature"]
  validity_period_hours = 10 * 365 * 24
  early_renewal_hours   = 2 * 365 * 24

  subject {
    common_name = "Drover Agent CA"
  }
}

resource "random_bytes" "gossip_key" {
  length = 32
}

resource "random_bytes" "token" {
  length = 16
}

output "token" {
  description = "A secret for the input `token` of modules/bootstrap."
  sensitive   = true
  value       = join("-", regex("(.{8})(.{4})(.{4})(.{4})(.{12})", random_bytes.token.hex))
}

output "trust" {
  description = "The certificate authority and the gossip key. Give this value to every region."
  sensitive   = true
  value = {
    ca_cert_pem = tls_self_signed_cert.authority.cert_pem
    ca_key_pem  = tls_private_key.authority.private_key_pem
    gossip_key  = random_bytes.gossip_key.base64
  }

  # Terraform then destroys the token after the machines, so it survives a destroy that the guards refuse.
  depends_on = [random_bytes.token]
}
