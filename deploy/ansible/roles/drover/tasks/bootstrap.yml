# A server outside the authoritative region forwards the bootstrap, so any server will do.
- name: Bootstrap access control unless the token works
  ansible.builtin.shell:
    cmd: |
      token="$(cat)"
      DROVER_TOKEN="$token" drover acl token self >/dev/null 2>&1 && exit
      echo "$token" | drover acl bootstrap - >/dev/null && echo created
    stdin: "{{ drover_management_token }}"
  environment: "{{ drover_api_environment }}"
  register: drover_bootstrap
  until: drover_bootstrap is succeeded
  retries: "{{ drover_health_retries }}"
  delay: "{{ drover_health_delay_seconds }}"
  changed_when: drover_bootstrap.stdout == 'created'
  ignore_errors: true
  no_log: true

- name: Stop if the token does not work
  ansible.builtin.fail:
    msg: >-
      The region {{ drover_region }} does not accept drover_management_token. Check that the servers reach each other, and
      that the token is the UUID with which they were first set up. {{ drover_bootstrap.stderr | default('') }}
  when: drover_bootstrap is failed
