# The tasks of a job may read the variable that has the job's name. Terraform keeps the items in its state.
resource "nomad_variable" "greeter" {
  namespace = nomad_namespace.shop.name
  path      = "nomad/jobs/greeter"
  items     = { greeting = "hello" }
}

resource "nomad_job" "greeter" {
  jobspec = file("${path.module}/greeter.drover.hcl")
  # The apply waits until the deployment has succeeded.
  detach = false

  hcl2 {
    vars = { namespace = nomad_variable.greeter.namespace }
  }
}
