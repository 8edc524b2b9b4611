# Refuses to go on unless all other nodes are ready and can commit without this one. Two nodes never can, so they are only
# required to be ready.
---
- name: Check the other nodes
  when: groups['okno_nodes'] | length > 1
  vars:
    others: "{{ groups['okno_nodes'] | reject('eq', inventory_hostname) | map('extract', hostvars, 'okno_endpoint') | list }}"
  block:
    - name: Ask the other nodes
      delegate_to: localhost
      ansible.builtin.command:
        argv: "{{ okno_ctl + ['--endpoints', others | join(','), '--deadline', '5s', 'health'] + question }}"
      register: others_health
      loop: "{{ [[]] + ([['--without', okno_id | string]] if others | length > 1 else []) }}"
      loop_control: {loop_var: question}
      until: others_health.rc == 0
      retries: 5
      delay: 3
      changed_when: false
      failed_when: false
      ignore_errors: true
    - name: Require them to be ready
      ansible.builtin.assert:
        quiet: true
        that: others_health.results | map(attribute='rc') | select | list | length == 0
        fail_msg:
          - Node {{ okno_id }} was not restarted, because another node is not ready, is slow or lacks a link. Repair or replace that one first.
          - "{{ others_health.results[0].stdout }}"
          - "{{ others_health.results | map(attribute='stderr') | join(' ') }}"
