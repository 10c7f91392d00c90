data "azurerm_client_config" "this" {}

locals {
  # The name of a vault has at most 24 characters, and is unique in all of Azure.
  vault_prefix = "drover${substr(sha256("${data.azurerm_client_config.this.subscription_id}/${local.prefix}"), 0, 11)}"
}

resource "azurerm_user_assigned_identity" "role" {
  for_each = local.roles

  name                = "${local.prefix}-${each.key}"
  resource_group_name = local.group
  location            = var.location
}

resource "azurerm_role_definition" "auto_join" {
  name  = "${local.prefix}-auto-join-${local.vault_prefix}"
  scope = azurerm_resource_group.this.id

  permissions {
    actions = ["Microsoft.Network/networkInterfaces/read"]
  }
}

resource "azurerm_role_assignment" "auto_join" {
  for_each = local.roles

  scope              = azurerm_resource_group.this.id
  role_definition_id = azurerm_role_definition.auto_join.role_definition_resource_id
  principal_id       = azurerm_user_assigned_identity.role[each.key].principal_id
  principal_type     = "ServicePrincipal"
}

# An access policy covers a whole vault, so each role has its own. Unlike a role assignment, the policy takes effect at once,
# and Terraform can write the secret in the same run.
resource "azurerm_key_vault" "role" {
  for_each = local.roles

  name                       = "${local.vault_prefix}-${each.key}"
  resource_group_name        = local.group
  location                   = var.location
  tenant_id                  = data.azurerm_client_config.this.tenant_id
  sku_name                   = "standard"
  rbac_authorization_enabled = false
  soft_delete_retention_days = 7

  access_policy {
    tenant_id          = data.azurerm_client_config.this.tenant_id
    object_id          = azurerm_user_assigned_identity.role[each.key].principal_id
    secret_permissions = ["Get"]
  }

  dynamic "access_policy" {
    for_each = coalescelist(var.vault_administrators, [data.azurerm_client_config.this.object_id])

    content {
      tenant_id          = data.azurerm_client_config.this.tenant_id
      object_id          = access_policy.value
      secret_permissions = ["Get", "List", "Set", "Delete", "Recover", "Purge"]
    }
  }
}

resource "azurerm_key_vault_secret" "role" {
  for_each = local.roles

  name         = "agent"
  key_vault_id = azurerm_key_vault.role[each.key].id
  content_type = "application/json"
  value        = module.region.secrets[each.key]
}
