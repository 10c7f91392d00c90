resource "nomad_acl_policy" "deploy" {
  name      = "shop-deploy"
  rules_hcl = <<-HCL
    namespace "${nomad_namespace.shop.name}" {
      policy = "write"
    }
  HCL
}

resource "nomad_acl_role" "developer" {
  name = "shop-developer"

  policy {
    name = nomad_acl_policy.deploy.name
  }
}

resource "nomad_acl_token" "developer" {
  name   = "ada"
  type   = "client"
  global = true

  role {
    id = nomad_acl_role.developer.id
  }
}

# A workflow of GitHub Actions signs in with its own identity, so it needs no stored token.
resource "nomad_acl_auth_method" "github" {
  name           = "github"
  type           = "JWT"
  token_locality = "local"
  max_token_ttl  = "10m0s"

  config {
    oidc_discovery_url = "https://token.actions.githubusercontent.com"
    bound_audiences    = ["drover"]
    claim_mappings     = { repository = "repository" }
  }
}

variable "repository" {
  description = "The repository on GitHub, as OWNER/NAME, whose workflows may deploy to the namespace shop."
  type        = string
  # GitHub allows no spaces in names, so the default admits nobody.
  default = "your repository"
}

resource "nomad_acl_binding_rule" "github" {
  auth_method = nomad_acl_auth_method.github.name
  selector    = "value.repository == ${jsonencode(var.repository)}"
  bind_type   = "policy"
  bind_name   = nomad_acl_policy.deploy.name
}

output "developer_token" {
  description = "A token that may deploy to the namespace shop."
  value       = nomad_acl_token.developer.secret_id
  sensitive   = true
}
