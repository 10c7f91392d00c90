# Two federated regions. Copy this file to inventory.yml, and replace the addresses.
all:
  vars:
    drover_package: "{{ inventory_dir }}/drover.deb"
    drover_certificates: "{{ inventory_dir }}/certificates"
    drover_authoritative_region: eu

  children:
    drover_servers:
      hosts:
        eu-server-1: { ansible_host: 10.1.0.11, drover_region: eu }
        eu-server-2: { ansible_host: 10.1.0.12, drover_region: eu }
        eu-server-3: { ansible_host: 10.1.0.13, drover_region: eu }
        us-server-1: { ansible_host: 10.2.0.11, drover_region: us }
        us-server-2: { ansible_host: 10.2.0.12, drover_region: us }
        us-server-3: { ansible_host: 10.2.0.13, drover_region: us }

    drover_clients:
      hosts:
        eu-client-1: { ansible_host: 10.1.0.21, drover_region: eu }
        eu-client-2: { ansible_host: 10.1.0.22, drover_region: eu, drover_node_pool: batch }
        us-client-1: { ansible_host: 10.2.0.21, drover_region: us }
