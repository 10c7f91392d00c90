locals {
  ca_cert_pem = nonsensitive(var.trust.ca_cert_pem)
  dns_names   = { server = compact(concat([var.balancer.dns_name], var.api_dns_names)), client = [] }
}

resource "tls_private_key" "agent" {
  for_each = local.roles

  algorithm   = "ECDSA"
  ecdsa_curve = "P256"
}

resource "tls_cert_request" "agent" {
  for_each = local.roles

  private_key_pem = tls_private_key.agent[each.key].private_key_pem
  dns_names       = concat(["${each.key}.${var.region}.drover", "localhost"], local.dns_names[each.key])
  ip_addresses    = compact(["127.0.0.1", each.key == "server" ? var.balancer.address : null])

  subject {
    common_name = "${each.key}.${var.region}.drover"
  }
}

resource "tls_locally_signed_cert" "agent" {
  for_each = local.roles

  cert_request_pem      = tls_cert_request.agent[each.key].cert_request_pem
  ca_cert_pem           = local.ca_cert_pem
  ca_private_key_pem    = var.trust.ca_key_pem
  allowed_uses          = ["digital_signature", "server_auth", "client_auth"]
  validity_period_hours = var.certificate_days * 24
  early_renewal_hours   = var.certificate_days * 24 / 3
}

locals {
  secrets = { for role in local.roles : role => jsonencode(merge(
    {
      ca_cert_pem = local.ca_cert_pem
      cert_pem    = tls_locally_signed_cert.agent[role].cert_pem
      key_pem     = tls_private_key.agent[role].private_key_pem
    },
    role == "server" ? { gossip_key = var.trust.gossip_key } : {},
  )) }
}
