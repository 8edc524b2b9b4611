# Stops the playbook with `reason` and the end of the log of `unit`.
---
- name: Read the service's log
  ansible.builtin.command: journalctl --unit {{ unit }} --lines 12 --no-pager --output cat
  register: journal
  changed_when: false
  failed_when: false
- name: Stop at the first failure
  ansible.builtin.fail:
    msg:
      - >-
        {{ unit }} on {{ ansible_host }} is not healthy, so no further host was touched. Correct the cause, or put the former
        package or topology back, and run this playbook again.
      - "{{ reason }}"
      - "{{ journal.stdout_lines | default([]) }}"
