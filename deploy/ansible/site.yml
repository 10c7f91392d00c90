# Installs, configures and upgrades all machines of the inventory. README.md explains the variables.
- name: Find the servers that are running
  hosts: drover_servers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Ask systemd about the server
      ansible.builtin.command: systemctl is-active drover-server
      register: drover_unit_state
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Group the servers by their state
      ansible.builtin.group_by:
        key: drover_{{ 'running' if drover_unit_state.rc == 0 else 'stopped' }}
      changed_when: false

# A server cannot become healthy without a majority, so these servers must not wait for each other.
- name: Start the new and the stopped servers together
  hosts: drover_servers:!drover_running
  gather_facts: false
  become: true
  any_errors_fatal: true
  roles:
    - role: drover
      drover_health_gate: false

- name: Set up access control
  hosts: drover_servers[0]
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Create the management token
      ansible.builtin.import_role:
        name: drover
        tasks_from: bootstrap
      when: drover_health_gate | bool

- name: Update the running servers one at a time
  hosts: drover_servers:&drover_running
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  roles:
    - drover

- name: Update the clients in batches
  hosts: drover_clients
  gather_facts: false
  become: true
  serial: "{{ drover_client_batch | default('25%') }}"
  any_errors_fatal: true
  roles:
    - drover
