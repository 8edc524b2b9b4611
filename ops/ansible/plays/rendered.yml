# Refuses an inventory that is missing, or that does not match the topology or these playbooks.
---
- name: Check the inventory
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check that there is one
      ansible.builtin.assert:
        quiet: true
        that: okno_format is defined
        fail_msg: Run `oknoctl deploy render`, and name its inventory with -i okno-deploy/inventory.json.

- name: Check the rendered files
  hosts: okno_nodes:okno_standby:okno_balancers:okno_offices
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Read the topology
      delegate_to: localhost
      run_once: true
      ansible.builtin.stat: {path: "{{ okno_topology }}", follow: true, checksum_algorithm: sha256}
      register: topology
    - name: Check that it was rendered
      run_once: true
      ansible.builtin.assert:
        quiet: true
        that:
          - okno_format == 1
          - topology.stat.checksum | default('') == okno_topology_sum
        fail_msg: >-
          {{ okno_topology }} or oknoctl has changed since the last rendering. Run `oknoctl deploy render` first.
          Nothing was changed.
