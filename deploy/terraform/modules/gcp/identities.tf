resource "google_service_account" "role" {
  for_each = local.roles

  project      = var.project
  account_id   = "${local.prefix}-${each.key}"
  display_name = "Drover ${each.key}s of the region ${var.region}"
}

# The id of a deleted role is blocked for weeks, so it contains a number that is new whenever the region is created.
resource "google_project_iam_custom_role" "auto_join" {
  project     = var.project
  role_id     = replace("${local.prefix}-auto-join-${google_service_account.role["server"].unique_id}", "-", "_")
  title       = "Drover auto-join"
  permissions = ["compute.instances.list"]
}

resource "google_project_iam_member" "auto_join" {
  for_each = local.roles

  project = var.project
  role    = google_project_iam_custom_role.auto_join.name
  member  = "serviceAccount:${google_service_account.role[each.key].email}"
}

resource "google_secret_manager_secret" "role" {
  for_each = local.roles

  project   = var.project
  secret_id = "${local.prefix}-${each.key}"

  replication {
    user_managed {
      replicas {
        location = local.location
      }
    }
  }
}

resource "google_secret_manager_secret_version" "role" {
  for_each = local.roles

  secret      = google_secret_manager_secret.role[each.key].id
  secret_data = module.region.secrets[each.key]
}

resource "google_secret_manager_secret_iam_member" "role" {
  for_each = local.roles

  project   = var.project
  secret_id = google_secret_manager_secret.role[each.key].secret_id
  role      = "roles/secretmanager.secretAccessor"
  member    = "serviceAccount:${google_service_account.role[each.key].email}"
}
