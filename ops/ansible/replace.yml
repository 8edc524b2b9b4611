# Replaces a node. Put the new node into the topology instead of the old one, render, and run this with
# `-e old=3 -e new=4`. The old host is never contacted. Repeat it to continue after an interruption.
---
- name: Check the arguments
  hosts: okno_nodes
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Compare them with the topology
      run_once: true
      ansible.builtin.assert:
        quiet: true
        that:
          - old | default('') | string is match('[1-9][0-9]*$')
          - ('node-' ~ old) not in groups['all']
          - ('node-' ~ new | default('')) in ansible_play_hosts_all
        fail_msg: >-
          Run this with -e old=ID -e new=ID. The rendered topology must list the new node and not the old one.
          Nothing was changed.

- name: Check the hosts
  ansible.builtin.import_playbook: plays/preflight.yml
- name: Start the new node and change the members
  ansible.builtin.import_playbook: plays/start.yml

- name: Revoke the old node's certificates
  hosts: okno_nodes
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Revoke them
      delegate_to: localhost
      run_once: true
      ansible.builtin.command:
        argv: ["{{ okno_program }}", certificates, --dir, "{{ okno_authorities }}", revoke, "peer/{{ old }}"]
      register: revoked
      changed_when: revoked.rc == 0
      failed_when: revoked.rc != 0 and 'no such certificate' not in revoked.stderr
    - name: Render the new revocation lists
      ansible.builtin.import_tasks: tasks/render.yml
      vars: {action_word: renew}
    - name: Read the inventory again
      ansible.builtin.meta: refresh_inventory

- name: Tell all hosts
  ansible.builtin.import_playbook: install.yml

- name: Report
  hosts: okno_nodes
  gather_facts: false
  tasks:
    - name: Say what is left to do
      run_once: true
      ansible.builtin.debug:
        msg: >-
          Node {{ new }} has replaced node {{ old }}. If the old host still runs, stop its service and erase /var/lib/okno,
          /etc/okno and /etc/okno-signer there. Give Prometheus the new {{ okno_dir }}/rendered/prometheus-targets.json.
