# Sets up the hosts of the standby, one at a time. They need no `okno init`.
---
- name: Set up the standby
  hosts: okno_standby
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Set the node up
      ansible.builtin.import_tasks: ../tasks/node.yml
    - name: Wait until it runs
      ansible.builtin.include_tasks: ../tasks/wait-url.yml
      vars: {unit: okno, url: "http://127.0.0.1:7402/livez"}
