# Sets up HAProxy from the system's repositories. The rendered file replaces its whole configuration.
---
- name: Set up the load balancers
  hosts: okno_balancers
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  vars: {unit: haproxy}
  tasks:
    - name: Install HAProxy
      ansible.builtin.include_tasks: ../tasks/system-package.yml
      vars: {deb: haproxy, rpm: haproxy}
      when: not host.installed
    - name: Copy its files
      ansible.builtin.import_tasks: ../tasks/stage.yml
    - name: Check and replace its configuration
      ansible.builtin.import_tasks: ../tasks/commit.yml
    - name: Reload it
      ansible.builtin.import_tasks: ../tasks/service.yml
    - name: Wait until it serves the pages
      ansible.builtin.include_tasks: ../tasks/wait-url.yml
      vars: {url: "https://127.0.0.1/sign-in"}
