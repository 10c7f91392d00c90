# The package and its units determine these values.
drover_config_dir: /etc/drover
drover_data_dir: /var/lib/drover
drover_file_owner: root
# Only servers run as the user drover. On a client, a task could choose that user and read the files.
drover_file_group: "{{ 'drover' if drover_role == 'server' else 'root' }}"
drover_file_mode: "{{ '0640' if drover_role == 'server' else '0600' }}"

drover_role: "{{ 'server' if 'drover_servers' in group_names else 'client' }}"
drover_region_servers: >-
  {{ groups.drover_servers
     | zip(groups.drover_servers | map('extract', hostvars) | map(attribute='drover_region', default='global'))
     | selectattr(1, 'eq', drover_region) | map('first') | list }}

drover_certificate_stem: "{{ drover_certificates }}/{{ drover_region }}-{{ drover_role }}-drover"
drover_files:
  ca.pem: "{{ lookup('file', drover_certificates ~ '/drover-agent-ca.pem', rstrip=false) }}"
  agent.pem: "{{ lookup('file', drover_certificate_stem ~ '.pem', rstrip=false) }}"
  agent-key.pem: "{{ lookup('file', drover_certificate_stem ~ '-key.pem', rstrip=false) }}"
  agent.hcl: "{{ lookup('template', 'agent.hcl.j2') }}"
  extra.hcl: "{{ drover_extra_config }}"
drover_revision: "{{ [drover_upload.checksum | default(''), drover_files] | to_json | hash('sha256') }}"

# Commands run on a server, so that clients never see the management token. They read it from their standard input,
# because Ansible would put an environment variable on a command line, which every user of the machine can read.
drover_api_host: "{{ inventory_hostname if drover_role == 'server' else drover_region_servers[0] }}"
drover_api_environment:
  DROVER_ADDR: https://127.0.0.1:{{ hostvars[drover_api_host].drover_ports.http | default(4646) }}
  DROVER_CACERT: "{{ drover_config_dir }}/ca.pem"
  DROVER_TLS_SERVER_NAME: server.{{ drover_region }}.drover
drover_with_token: DROVER_TOKEN="$(cat)" drover
