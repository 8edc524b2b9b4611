# Sets `serves`, `records` and `founders`, and refuses a node that must not be created.
---
- name: Ask the node for its leader
  ansible.builtin.uri: {url: "http://{{ okno_metrics | default('127.0.0.1:7402') }}/readyz?verbose", use_proxy: false, return_content: true, timeout: 10}
  register: readiness
  # An election must not make a serving node look idle.
  until: "'[+] leader ok' in readiness.content | default('') or 'okno_standby' in group_names"
  retries: 3
  delay: 2
  failed_when: false
  check_mode: false
  when: host.is_active
  ignore_errors: true

- name: Resolve the names of the other nodes
  vars:
    site: "{{ groups['okno_standby' if 'okno_standby' in group_names else 'okno_nodes'] }}"
  ansible.builtin.shell: |
    for name in {{ site | map('extract', hostvars, 'okno_host') | map('quote') | join(' ') }}; do
        getent ahosts "$name" >/dev/null || echo "$name"
    done
    test -z {{ okno_backup_target | quote }} || test -d {{ okno_backup_target | quote }}
  register: surroundings
  changed_when: false
  failed_when: false
  check_mode: false

- name: Remember the node's state
  ansible.builtin.set_fact:
    serves: "{{ '[+] leader ok' in readiness.content | default('') }}"
    records: "{{ okno_dir }}/state/clusters/{{ okno_cluster }}"

- name: Require the names
  ansible.builtin.assert:
    quiet: true
    that: surroundings.stdout == ''
    fail_msg: "{{ ansible_host }} cannot resolve {{ surroundings.stdout_lines | join(', ') }}. Nothing was changed."

- name: Require the backup folder
  ansible.builtin.assert:
    quiet: true
    that: surroundings.rc == 0
    fail_msg: "{{ ansible_host }} has no folder {{ okno_backup_target }}. Mount the backup share there. Nothing was changed."

- name: Check the time service
  ansible.builtin.import_tasks: clock.yml

- name: Refuse a standby that was promoted
  when: "'okno_standby' in group_names"
  ansible.builtin.assert:
    quiet: true
    that: not serves
    fail_msg: >-
      The standby was promoted. In the topology, list its nodes under `nodes`, set id = "{{ okno_cluster }}", delete any
      `founders`, and render. Nothing was changed.

- name: Check a node of the working site
  when: "'okno_nodes' in group_names and not restoring | default(false)"
  vars:
    peers: "{{ groups['okno_nodes'] | map('extract', hostvars) | selectattr('host', 'defined') | map(attribute='host') | list }}"
    recorded: "{{ lookup('ansible.builtin.file', records ~ '/founders') if (records ~ '/founders') is file else '' }}"
    # Until the first node exists, the topology may still change.
    is_new: "{{ peers | length == groups['okno_nodes'] | length and peers | selectattr('has_data') | list | length == 0 }}"
    was_founded: "{{ records is directory and query('ansible.builtin.fileglob', records ~ '/node-*') | length > 0 }}"
  block:
    - name: Find the cluster's first members
      ansible.builtin.set_fact:
        founders: >-
          {{ okno_founders_given or (okno_members if is_new and not was_founded and not okno_id_is_given else recorded) }}
    - name: Refuse a node that has lost its data
      when: not host.has_data
      vars:
        is_founder: "{{ founders is search('(^|,) *' ~ okno_id ~ ' *=') }}"
      ansible.builtin.assert:
        quiet: true
        that:
          - (records ~ '/node-' ~ okno_id) is not file
          - not (is_founder and okno_founders_given != '')
        fail_msg: >-
          Node {{ okno_id }} has no data on {{ ansible_host }}, and a node id cannot outlive its data. If its volume is not
          mounted, mount it. Otherwise give the node a new id in the topology, render, and run replace.yml. If all nodes
          are lost, run restore.yml. Nothing was changed.
    - name: Require the first members for a new node
      when: not host.has_data
      ansible.builtin.assert:
        quiet: true
        that: founders != ''
        fail_msg: >-
          Node {{ okno_id }} cannot be created. A new cluster needs all its nodes in one run, and no `id` in the topology.
          A cluster that was restored or made by hand needs `founders`. Nothing was changed.
