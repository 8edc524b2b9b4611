# Waits until `url`, a health check of `unit` on the host itself, passes: its answer matches the pattern `expected` if
# there is one, and otherwise has the status 200.
---
- name: Wait for the health check
  ansible.builtin.uri: {url: "{{ url }}", use_proxy: false, validate_certs: false, return_content: true, timeout: 5}
  register: health
  until: ((health.content | default('') is search(expected)) if expected is defined else health.status == 200)
  retries: "{{ (patience | default(180) | int / 3) | round(0, 'ceil') | int }}"
  delay: 3
  failed_when: false
  ignore_errors: true
- name: Report a failed health check
  ansible.builtin.include_tasks: unhealthy.yml
  vars: {reason: "{{ health.content | default('') or health.msg }}"}
  when: ((health.content | default('') is not search(expected)) if expected is defined else health.status != 200)
