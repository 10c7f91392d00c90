# These variables have no default: drover_package, drover_certificates, drover_gossip_key and drover_management_token.

drover_region: global
drover_datacenter: dc1
drover_node_pool: default
# The region that keeps the rules of access control for a federation. Leave it empty for a single region.
drover_authoritative_region: ""

# The address at which the other agents reach this machine.
drover_address: "{{ ansible_host }}"
drover_ports: { http: 4646, rpc: 4647, serf: 4648 }

# Add docker.io or podman if the clients run containers.
drover_client_packages: [runc, iproute2, iptables, containernetworking-plugins]

# More configuration in HCL, such as plugin blocks. It takes precedence over the role's own configuration.
drover_extra_config: ""

# Turn the gate off only to repair a region that cannot become healthy with its present configuration.
drover_health_gate: true
drover_health_retries: 60
drover_health_delay_seconds: 2
