# Sets up, all at once, the nodes that know no leader: new, stopped and waiting ones. Restarting them costs nothing.
# Then it makes the cluster's members match the topology.
---
- name: Start the nodes that do not serve
  hosts: okno_nodes
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Set the node up
      ansible.builtin.include_tasks: ../tasks/node.yml
      when: not serves

    - name: Wait for a leader
      delegate_to: localhost
      run_once: true
      vars:
        nodes: "{{ groups['okno_nodes'] | map('extract', hostvars) | list }}"
      # A node that has yet to join knows only the founders, so the answer must come from one that has a leader.
      ansible.builtin.shell: |
        for endpoint in {{ nodes | map(attribute='okno_endpoint') | map('quote') | join(' ') }}; do
            {{ okno_ctl | map('quote') | join(' ') }} --endpoints "$endpoint" --deadline 5s -o json member list |
                tr -d ' \n' | grep '"leader":true' && exit
        done
      register: member_list
      until: member_list.rc == 0
      retries: "{{ (patience | default(180) | int / 3) | round(0, 'ceil') | int }}"
      delay: 3
      changed_when: false
      failed_when: false
    - name: Require a leader
      run_once: true
      ansible.builtin.assert:
        quiet: true
        that: member_list.rc == 0
        fail_msg: >-
          No node reports a leader. The nodes must reach each other on port 7401, this host must reach them on port 7400,
          and a new cluster needs all its nodes. See `journalctl -u okno`, and run this playbook again. {{ member_list.stderr }}

    - name: Compare the members with the topology
      ansible.builtin.set_fact:
        member_ids: "{{ (member_list.stdout | from_json).members | map(attribute='node_id') | map('int') | list }}"
    - name: Require every member to be in the topology
      run_once: true
      vars:
        listed: "{{ groups['okno_nodes'] | map('extract', hostvars, 'okno_id') | list }}"
        unlisted: "{{ member_ids | difference(listed + [old | default(0) | int]) }}"
      ansible.builtin.assert:
        quiet: true
        that: unlisted | length == 0
        fail_msg: >-
          The cluster has members that the topology lacks: {{ unlisted | join(', ') }}. Run replace.yml with
          -e old=ID -e new=ID, or take them out with `oknoctl member remove`.

    - name: Replace the old member
      delegate_to: localhost
      when: okno_id == new | default(0) | int and old | default(0) | int in member_ids
      ansible.builtin.command:
        argv: "{{ okno_ctl + ['member', 'replace', old | string, '--with', okno_id | string, '--address', okno_peer] }}"
      register: replaced
      changed_when: true
    - name: Add the new members
      delegate_to: localhost
      throttle: 1
      when: okno_id not in member_ids and replaced is skipped
      ansible.builtin.command:
        argv: "{{ okno_ctl + ['member', 'add', okno_id | string, '--address', okno_peer] }}"
      changed_when: true

    - name: Wait for the node
      ansible.builtin.include_tasks: ../tasks/wait-node.yml
      when: not serves
