# The command also succeeds if the region is unhealthy, so the task reads its answer.
- name: Ask autopilot whether all servers are healthy and vote
  ansible.builtin.shell:
    cmd: "{{ drover_with_token }} operator autopilot health -t '{% raw %}{{ .Healthy }} {{ len .Voters }}{% endraw %}'"
    stdin: "{{ drover_management_token }}"
  environment: "{{ drover_api_environment }}"
  register: drover_health
  until: drover_health.stdout is match('true ') and drover_health.stdout.split()[1] | int >= drover_region_servers | length
  retries: "{{ drover_health_retries }}"
  delay: "{{ drover_health_delay_seconds }}"
  changed_when: false
  check_mode: false
  ignore_errors: true
  no_log: true

- name: Stop if the region is unhealthy
  ansible.builtin.fail:
    msg: >-
      The region {{ drover_region }} does not have {{ drover_region_servers | length }} healthy voters, so no further agent
      is restarted. Find the cause with `drover operator autopilot health`, and run the playbook again.
      {{ drover_health.stderr | default('') }}
  when: drover_health is failed
