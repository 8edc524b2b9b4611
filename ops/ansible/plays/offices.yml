# Sets up the office servers: one first, then ten at a time. A new server joins once its office is in the directory.
---
- name: Set up the office servers
  hosts: okno_offices
  gather_facts: false
  serial: [1, 10]
  any_errors_fatal: true
  vars: {unit: okno-office}
  tasks:
    - name: Install the package
      ansible.builtin.include_tasks: ../tasks/package.yml
      when: upgrade | default(false) or not host.installed
    - name: Copy the files
      ansible.builtin.import_tasks: ../tasks/stage.yml
    - name: Check and replace the settings
      ansible.builtin.import_tasks: ../tasks/commit.yml
    - name: Join the cluster
      ansible.builtin.include_tasks: ../tasks/join-office.yml
      when: not host.has_data
    - name: Run the server
      when: host.has_data or joined is changed
      block:
        - name: Start it
          ansible.builtin.include_tasks: ../tasks/service.yml
          vars: {gate: gate-office.yml}
        - name: Wait until it could work offline
          ansible.builtin.include_tasks: ../tasks/wait-url.yml
          vars: {url: "http://127.0.0.1:7412/health"}
