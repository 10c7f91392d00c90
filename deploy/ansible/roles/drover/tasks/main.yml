- name: Check the variables
  ansible.builtin.assert:
    quiet: true
    that:
      - drover_package is defined and drover_certificates is defined
      - drover_gossip_key is defined and drover_management_token is defined
      - drover_region_servers | length > 0
      - drover_authoritative_region != '' or drover_region_servers == groups.drover_servers
      - not ('drover_servers' in group_names and 'drover_clients' in group_names)
    fail_msg: >-
      Set drover_package, drover_certificates, drover_gossip_key and drover_management_token, and with several regions
      also drover_authoritative_region. Every region needs a server, and no machine may be both a server and a client.

- name: Wait until the region can spare this server
  ansible.builtin.include_tasks: health.yml
  when: drover_role == 'server' and drover_health_gate | bool

- name: Install the programs that tasks need
  ansible.builtin.apt:
    name: "{{ drover_client_packages }}"
    cache_valid_time: 3600
  when: drover_role == 'client'
  tags: package

- name: Upload the package
  ansible.builtin.copy:
    src: "{{ drover_package }}"
    dest: /var/cache/drover.deb
    mode: "0644"
  register: drover_upload
  tags: package

- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/drover.deb
    allow_downgrade: true
  register: drover_install
  when: not ansible_check_mode
  tags: package

- name: Write the certificates and the configuration
  ansible.builtin.copy:
    content: "{{ drover_files[item] }}"
    dest: "{{ drover_config_dir }}/{{ item }}"
    owner: "{{ drover_file_owner }}"
    group: "{{ drover_file_group }}"
    mode: "{{ drover_file_mode }}"
  loop: "{{ drover_files.keys() | list }}"
  register: drover_written
  diff: false
  no_log: true

# The revision is recorded after a start. A run that was interrupted before the restart is thus completed by the next one.
- name: Read the revision that is running
  ansible.builtin.shell: systemctl is-active --quiet drover-{{ drover_role }} && cat {{ drover_config_dir }}/revision
  register: drover_running_revision
  changed_when: false
  failed_when: false
  check_mode: false

- name: Start the agent with the new revision
  ansible.builtin.include_tasks: restart.yml
  when:
    - drover_install | default({}) is changed or drover_written is changed or drover_running_revision.stdout != drover_revision
    - not ansible_check_mode
