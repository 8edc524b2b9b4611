# Waits until the node has caught up and answers clients. `-e patience=SECONDS` allows more time.
---
- name: Wait until the node is ready
  delegate_to: localhost
  ansible.builtin.command:
    argv: "{{ okno_ctl + ['--endpoints', okno_endpoint, '--deadline', '5s', 'health'] }}"
  register: health
  until: health.rc == 0
  retries: "{{ (patience | default(180) | int / 3) | round(0, 'ceil') | int }}"
  delay: 3
  changed_when: false
  failed_when: false
  ignore_errors: true
- name: Report a node that is not ready
  ansible.builtin.include_tasks: unhealthy.yml
  vars: {unit: okno, reason: "{{ health.stdout ~ health.stderr }}"}
  when: health.rc != 0
