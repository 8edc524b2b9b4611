# Installs the packages of the topology's folder: on office servers, then on the standby, then on one node at a time.
# It waits for each to be healthy and stops at the first failure. Repeat it to continue.
---
- name: Check the hosts
  ansible.builtin.import_playbook: plays/preflight.yml
  vars: {upgrade: true}
- name: Upgrade the office servers
  ansible.builtin.import_playbook: plays/offices.yml
  vars: {upgrade: true}
- name: Upgrade the standby
  ansible.builtin.import_playbook: plays/standby.yml
  vars: {upgrade: true}
- name: Upgrade the nodes that do not serve
  ansible.builtin.import_playbook: plays/start.yml
  vars: {upgrade: true}
- name: Upgrade the nodes that serve
  ansible.builtin.import_playbook: plays/roll.yml
  vars: {upgrade: true}

- name: Report
  hosts: okno_nodes
  gather_facts: false
  tasks:
    - name: Say what is left to do
      run_once: true
      ansible.builtin.debug:
        msg: "The upgrade is complete. When you no longer need a rollback, run `{{ okno_ctl | join(' ') }} level raise`."
