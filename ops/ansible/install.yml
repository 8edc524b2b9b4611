# Installs Okno on the hosts of a topology, and applies later changes of the topology one node at a time. It upgrades
# no package. It can be repeated at any time, also after an interruption (/usr/share/doc/okno/operator/install.md).
---
- name: Check the hosts
  ansible.builtin.import_playbook: plays/preflight.yml
- name: Start the nodes that do not serve
  ansible.builtin.import_playbook: plays/start.yml
- name: Update the nodes that serve
  ansible.builtin.import_playbook: plays/roll.yml
- name: Install the standby
  ansible.builtin.import_playbook: plays/standby.yml
- name: Install the load balancers
  ansible.builtin.import_playbook: plays/balancers.yml
- name: Install the office servers
  ansible.builtin.import_playbook: plays/offices.yml

- name: Report
  hosts: okno_nodes
  gather_facts: false
  tasks:
    - name: Say where the pages are
      run_once: true
      ansible.builtin.debug:
        msg: "Okno serves {{ okno_url }}. `{{ okno_ctl | join(' ') }} doctor` checks the whole service."
