# Updates the nodes that serve, one at a time. A node restarts only if something has changed and all others are ready.
---
- name: Update the nodes that serve
  hosts: okno_nodes
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Update the node
      when: serves
      block:
        - name: Check the other nodes
          ansible.builtin.include_tasks: ../tasks/gate-node.yml
          when: upgrade | default(false)
        - name: Set the node up
          ansible.builtin.include_tasks: ../tasks/node.yml
          vars: {gate: gate-node.yml}
        - name: Wait for the node
          ansible.builtin.include_tasks: ../tasks/wait-node.yml
