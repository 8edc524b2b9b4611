# Runs `okno init` once, and records that on the operator's host, so that a node that loses its data is noticed.
---
- name: Create the folder of the records
  delegate_to: localhost
  run_once: true
  ansible.builtin.file: {path: "{{ records }}", state: directory, mode: "0700"}

- name: Create a node without data
  when: not host.has_data
  block:
    - name: Record the first members
      delegate_to: localhost
      throttle: 1
      ansible.builtin.copy: {dest: "{{ records }}/founders", content: "{{ founders }}\n", mode: "0600"}
    - name: Create the data directory
      vars:
        mode: "{{ [] if founders is search('(^|,) *' ~ okno_id ~ ' *=') else ['--join'] }}"
      ansible.builtin.shell: >-
        chown okno: /var/lib/okno &&
        runuser -u okno -- okno init --config /etc/okno/okno.toml --members {{ founders | quote }} {{ mode | join }}
      changed_when: true

- name: Record the node
  delegate_to: localhost
  when: (records ~ '/node-' ~ okno_id) is not file
  ansible.builtin.file: {path: "{{ records }}/node-{{ okno_id }}", state: touch, mode: "0600"}
