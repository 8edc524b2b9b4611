# Stops all nodes, so that a reboot does not start them either. A stopping node does not archive its last entries, so
# the leader stops last: alone it acknowledges nothing more, and archives the rest. Sets `unarchived` to their number.
---
- name: Find the leader
  ansible.builtin.uri: &metrics
    {url: "http://{{ okno_metrics | default('127.0.0.1:7402') }}/metrics", use_proxy: false, return_content: true, timeout: 10}
  register: before_stop
  failed_when: false

- name: Stop the leader last
  vars:
    # In these playbooks, the prefix of the metrics' names is reserved for the inventory's variables.
    leads: "{{ before_stop.content | default('') is search('(?m)^okno.cluster_leader 1$') }}"
    indexes: "{{ dict(last_metrics.content | default('') | regex_findall('(?m)^okno.(cluster_applied|archive)_index ([0-9]+)$')) }}"
    behind: "{{ indexes.cluster_applied | default(0) | int - indexes.archive | default(0) | int }}"
  block:
    - name: Stop the followers
      ansible.builtin.systemd: {name: okno, state: stopped, enabled: false}
      when: not leads
    - name: Wait until the leader has archived its log
      ansible.builtin.uri: *metrics
      register: last_metrics
      until: behind | int <= 0
      retries: 15
      delay: 2
      failed_when: false
      ignore_errors: true
      when: leads
    - name: Remember what it has not
      ansible.builtin.set_fact:
        unarchived: "{{ [behind | int, 0] | max }}"
    - name: Stop the leader
      ansible.builtin.systemd: {name: okno, state: stopped, enabled: false}
      when: leads
