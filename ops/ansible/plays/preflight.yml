# Finds out the state of every host, and stops before any change if one cannot be reached or does not fit the topology.
---
- name: Check the rendered files
  ansible.builtin.import_playbook: rendered.yml

- name: Check the hosts
  hosts: "{{ needed_hosts | default('okno_nodes:okno_standby:okno_balancers:okno_offices') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [../vars/restore.yml]
  tasks:
    - name: Refuse to start nodes that a restore has stopped
      run_once: true
      when: not restoring | default(false)
      ansible.builtin.assert:
        quiet: true
        that: stage not in ['planned', 'restored']
        fail_msg: A restore is unfinished. Run restore.yml again with the arguments in {{ record_file }}. Nothing was changed.
    - name: Connect
      ansible.builtin.ping:
      ignore_unreachable: true
      # Otherwise the play would end before the next task has given its advice.
      any_errors_fatal: false
      register: connection_test
    - name: Require every host
      when: connection_test is unreachable
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} cannot be reached as {{ ansible_user }}@{{ ansible_host }}: {{ connection_test.msg | trim }}
          Nothing was changed. Repair the connection, or leave the host out with --limit '!{{ inventory_hostname }}'.
    - name: Inspect the host
      ansible.builtin.import_tasks: ../tasks/inspect.yml

    - name: Look for its package
      when: main_unit != 'haproxy' and (upgrade | default(false) or not host.installed)
      vars:
        pattern: "{{ main_unit ~ ('_*.deb' if host.tool == 'dpkg' else '-[0-9]*.rpm') }}"
      block:
        - name: List the packages
          delegate_to: localhost
          ansible.builtin.find: {paths: ["{{ okno_packages }}"], patterns: ["{{ pattern }}"], recurse: true, depth: 2}
          register: package_files
        - name: Require exactly one
          ansible.builtin.assert:
            quiet: true
            that: package_files.matched == 1
            fail_msg: >-
              {{ okno_packages }} must hold exactly one file {{ pattern }}, and it has {{ package_files.matched }}.
              Nothing was changed.

    - name: Check a node
      ansible.builtin.include_tasks: ../tasks/inspect-node.yml
      when: main_unit == 'okno'
