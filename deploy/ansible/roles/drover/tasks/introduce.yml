# A client that has joined before needs a token too if its pool has changed, or if the region has forgotten it.
- name: Create an introduction token
  ansible.builtin.shell:
    cmd: >-
      {{ drover_with_token }} node intro create -json
      -node-name {{ inventory_hostname | quote }} -node-pool {{ drover_node_pool | quote }}
    stdin: "{{ drover_management_token }}"
  environment: "{{ drover_api_environment }}"
  delegate_to: "{{ drover_api_host }}"
  register: drover_introduction
  changed_when: true
  ignore_errors: true
  no_log: true

- name: Stop if there is no introduction token
  ansible.builtin.fail:
    msg: >-
      {{ drover_api_host }} did not create an introduction token. Check that its region has a leader, and run the playbook
      again. {{ drover_introduction.stderr | default('') }}
  when: drover_introduction is failed

- name: Give the token to the client
  ansible.builtin.shell:
    cmd: mkdir -p {{ drover_data_dir }}/client && umask 077 && cat > {{ drover_data_dir }}/client/intro_token.jwt
    stdin: "{{ (drover_introduction.stdout | from_json).JWT }}"
  changed_when: true
  no_log: true
