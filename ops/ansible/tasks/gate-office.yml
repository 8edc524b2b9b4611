# Refuses to restart an office server without its link, because it would stay locked until somebody types the recovery code.
---
- name: Ask the server about its link
  ansible.builtin.uri: {url: "http://127.0.0.1:7412/status", use_proxy: false}
  register: office_status
  until: office_status.json.line_up | default(false)
  retries: 5
  delay: 3
  failed_when: false
  ignore_errors: true
- name: Require the link
  ansible.builtin.assert:
    quiet: true
    # A server that is locked or hangs has nothing to lose.
    that: office_status.json.line_up | default(false) or not office_status.json.open | default(false)
    fail_msg: >-
      The server of {{ okno_office }} works offline and was not restarted, because it would be locked. Run this playbook again
      when its link is up, or leave it out with --limit '!{{ inventory_hostname }}'.
