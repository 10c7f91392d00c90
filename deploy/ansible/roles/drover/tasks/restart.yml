- name: Validate the configuration
  ansible.builtin.command: drover config validate {{ drover_config_dir }}
  changed_when: false

- name: Introduce the client
  ansible.builtin.include_tasks: introduce.yml
  when: drover_role == 'client'

- name: Restart the agent
  ansible.builtin.systemd:
    name: drover-{{ drover_role }}
    state: restarted
    enabled: true

- name: Wait until the server has caught up
  ansible.builtin.include_tasks: health.yml
  when: drover_role == 'server' and drover_health_gate | bool

- name: Wait until the client has registered
  ansible.builtin.uri:
    url: https://localhost:{{ drover_ports.http }}/v1/agent/health
    ca_path: "{{ drover_config_dir }}/ca.pem"
    use_proxy: false
  register: drover_client_health
  until: drover_client_health.status == 200
  retries: "{{ drover_health_retries }}"
  delay: "{{ drover_health_delay_seconds }}"
  when: drover_role == 'client' and drover_health_gate | bool

- name: Record the revision
  ansible.builtin.shell: echo {{ drover_revision }} > {{ drover_config_dir }}/revision
  changed_when: true
