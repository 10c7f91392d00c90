/** The example policy that `policy init` writes. Tests check that a job cannot evade its rules. */
export const examplePolicy = `# Try it:   drover policy test example.policy.hcl JOB_FILE
# Apply it: drover policy apply containers -level soft-mandatory example.policy.hcl

# Without this rule, a job could avoid the others by choosing another driver.
rule "containers-only" {
  each    = "task"
  require = "task.Driver in ['docker', 'podman']"
  message = "Tasks must run in containers."
  at      = "driver"
}

# The slash keeps out registry.example.com.evil.example. With load, the image comes from a file and can have any name.
rule "our-registry" {
  each    = "task"
  when    = "task.Driver in ['docker', 'podman']"
  require = "task.Config.image.startsWith('registry.example.com/') && task.Config.load == ''"
  message = "Images must come from registry.example.com."
  at      = "config.image"
}

rule "not-privileged" {
  each    = "task"
  when    = "ns.Name == 'prod' && task.Driver in ['docker', 'podman']"
  require = "!task.Config.privileged"
  message = "Containers in prod must not be privileged."
  at      = "config.privileged"
}

# These settings give a container much of what privileged does.
rule "isolated" {
  each    = "task"
  when    = "ns.Name == 'prod' && task.Driver in ['docker', 'podman']"
  require = <<-CEL
    ['cap_add', 'devices', 'security_opt', 'volumes', 'mount', 'mounts',
     'pid_mode', 'ipc_mode', 'uts_mode', 'userns_mode', 'cgroupns', 'network_mode', 'runtime']
      .all(key, size(task.Config[key]) == 0)
  CEL
  message = "Containers in prod must not use additional capabilities, or the devices, paths or namespaces of the host."
  at      = "config"
}
`;
