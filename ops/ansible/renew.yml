# Distributes certificates and revocation lists after `oknoctl deploy renew`. It changes no settings and restarts no
# node. A host that fails or cannot be reached does not hold up the others; the playbook names it and fails at the end.
---
- name: Check the rendered files
  ansible.builtin.import_playbook: plays/rendered.yml

- name: Distribute certificates and revocation lists
  hosts: okno_nodes:okno_standby:okno_balancers:okno_offices
  gather_facts: false
  vars: {renewal: true}
  tasks:
    - name: Inspect the host
      ansible.builtin.import_tasks: tasks/inspect.yml
    - name: Renew an installed host
      when: host.installed
      block:
        - name: Copy the signer's files
          ansible.builtin.include_tasks: tasks/stage.yml
          vars: {unit: okno-signer}
          when: okno_signer_files | default([]) | length > 0
        - name: Remove the signer's former files
          ansible.builtin.include_tasks: tasks/prune.yml
          vars: {unit: okno-signer}
          when: okno_signer_files | default([]) | length > 0
        - name: Copy the service's files
          ansible.builtin.include_tasks: tasks/stage.yml
          vars: {unit: "{{ main_unit }}"}
        - name: Reload the load balancer
          ansible.builtin.include_tasks: tasks/service.yml
          vars: {unit: haproxy}
          when: main_unit == 'haproxy'
    - name: Note the success
      ansible.builtin.set_fact: {renewed: true}

- name: Report
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Name the hosts that were missed
      vars:
        all_hosts: "{{ groups['all'] | reject('eq', 'localhost') | list }}"
        done: "{{ all_hosts | map('extract', hostvars) | selectattr('renewed', 'defined') | map(attribute='inventory_hostname') | list }}"
        missed: "{{ all_hosts | difference(done) | sort }}"
      ansible.builtin.assert:
        quiet: true
        that: missed | length == 0
        fail_msg: >-
          These hosts still have their old certificates and revocation lists: {{ missed | join(', ') }}.
          All others are up to date. Run this playbook again when they are back.
