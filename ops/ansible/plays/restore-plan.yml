# Shows the plan of a restore while the nodes still serve, so that a refusal costs nothing. After the confirmation it
# stops them, plans again, because only then is the end of the archive fixed, and records that plan.
---
- name: Plan the restore
  hosts: okno_nodes:okno_standby
  gather_facts: false
  any_errors_fatal: true
  vars_files: [../vars/restore.yml]
  vars:
    nodes: "{{ groups['okno_nodes'] | map('extract', hostvars) | list }}"
    is_node: "{{ 'okno_nodes' in group_names }}"
    is_first: "{{ inventory_hostname == groups['okno_nodes'][0] }}"
    plan: "{{ hostvars[groups['okno_nodes'][0]].outcome.stdout | from_json }}"
    # The topology may name a cluster that an abandoned restore has made, and that has no backup yet.
    former: "{{ record.former if stage in ['planned', 'restored'] else nodes[0].okno_cluster }}"
    former_standby: >-
      {{ record.standby if stage in ['planned', 'restored']
      else groups['okno_standby'] | map('extract', hostvars, 'okno_cluster') | first | default('') }}
    plan_command: >-
      {{ restore_command }} --plan --until {{ request.moment | quote }} --of {{ request.of | default(former, true) | quote }}
      {{ ('--backup ' ~ request.backup | quote) if request.backup else '' }}
  tasks:
    - name: Require all nodes and a target
      run_once: true
      ansible.builtin.assert:
        quiet: true
        that: ["groups['okno_nodes'] | difference(ansible_play_hosts) | length == 0", source_place != '']
        fail_msg: >-
          A restore needs all nodes of the topology, and its [backup] or -e source=DIR. To do without a lost host, take it
          out of the topology, and render. Nothing was changed.

    - name: Decide whether this run continues the recorded restore
      run_once: true
      vars:
        hosts_now: "{{ nodes | map(attribute='host') | list }}"
        # Old nodes that were started again have work that the plan does not know.
        is_outdated: >-
          {{ (stage in ['planned', 'restored'] and hosts_now | selectattr('is_active') | list | length > 0)
          or (stage in ['switched', 'done'] and hosts_now | selectattr('has_data') | list | length == 0) }}
      ansible.builtin.set_fact:
        continues: "{{ record.request | default({}) == request and not is_outdated }}"
    - name: Refuse to make the same restore twice
      run_once: true
      when: continues and stage == 'done'
      ansible.builtin.fail:
        msg: >-
          This restore is complete, and has made cluster {{ record.plan.cluster }}. Nothing was changed. To restore once
          more, delete {{ record_file }}.

    - name: Begin a restore
      when: not continues
      block:
        - name: Install the programs
          ansible.builtin.include_tasks: ../tasks/programs.yml
          when: is_node and not host.installed
        - name: Copy the files that a bucket may need to an empty host
          ansible.builtin.include_tasks: ../tasks/stage.yml
          vars: {unit: okno}
          when: is_node and not host.has_data

        - name: Make the plan
          ansible.builtin.include_tasks: ../tasks/with-keys.yml
          vars: {script: "{{ plan_command }}", advice: No node was stopped and no data was changed.}
          when: is_first

        # The review of the later history may assemble a second database.
        - name: Look for room beside the old data
          ansible.builtin.shell: |
            cd /var/lib/okno 2>/dev/null && [ -e identity -o -e standby.json ] || exit 0
            free() { df -B1 --output=avail "$1" | tail -n 1; }
            database=$((2 * {{ plan.bytes | int }}))
            scans=$(du -sb --exclude=lost+found blobs/ 2>/dev/null | cut -f 1)
            if [ -d blobs ] && [ "$(stat -c %d .)" != "$(stat -c %d blobs/)" ]; then
                [ $(free .) -ge $database ] && [ $(free blobs/) -ge $scans ] || echo full
            else
                [ $(free .) -ge $((database + ${scans:-0})) ] || echo full
            fi
          register: room
          changed_when: false
        - name: Remember the plan
          run_once: true
          ansible.builtin.set_fact:
            shown: "{{ plan }}"
            without_room: >-
              {{ ansible_play_hosts | map('extract', hostvars) | selectattr('room.stdout') | map(attribute='inventory_hostname') | list }}
        - name: Require room, or permission to delete
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that: without_room | length == 0 or delete_old_data | default(false) | bool
            fail_msg: >-
              There is no room for the restored data beside the old on {{ without_room | join(', ') }}. Make room, or add
              -e delete_old_data=true to delete the old data there first. No node was stopped and no data was changed.

        - name: Show the plan
          run_once: true
          vars:
            lines:
              - Cluster {{ shown.of }} is restored from backup {{ shown.backup }} ({{ shown.bytes | filesizeformat }}) as cluster {{ shown.cluster }}.
              - It gets the work up to {{ shown.time }}, entry {{ shown.index }}.
              - "{{ 'What the nodes archive until they stop is added, up to the moment.' if request.moment == 'end' or shown.archive_ended else '' }}"
              - "{{ 'ATTENTION: the archive ends before the moment.' if shown.archive_ended else '' }}"
              - "{{ ('LOST: ' ~ shown.entries_lost ~ ' later entries, because the archive has a gap.') if shown.entries_lost else '' }}"
              - "{{ ('ATTENTION: the work of these later clusters is dropped: ' ~ shown.later_clusters | join(', ')) if shown.later_clusters else '' }}"
              - "{{ 'Access that was withdrawn later ' ~ ('stays withdrawn.' if request.later == 'keep-closed' else 'WORKS AGAIN.') }}"
              - The nodes {{ okno_members }} stop, and their data is set aside. The feature level is raised for good.
              - "{{ ('The old data is DELETED on ' ~ without_room | join(', ') ~ '.') if without_room else '' }}"
              - "{{ 'The standby begins anew, and follows the new cluster.' if former_standby else '' }}"
            # This playbook does what the warning about the topology's own standby advises.
            others: "{{ shown.warnings | reject('match', 'standby ' ~ former_standby ~ ' follows the old cluster') | list }}"
          ansible.builtin.debug:
            msg: "{{ lines | select | list + others | map('regex_replace', '^', 'ATTENTION: ') | list }}"
        - name: Ask
          run_once: true
          when: not confirm | default(false) | bool
          ansible.builtin.pause: {prompt: Type yes to stop the nodes and restore}
          register: answer
        - name: Require the confirmation
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that: confirm | default(false) | bool or answer.user_input | default('') | trim | lower in ['yes', 'да']
            fail_msg: The restore was not confirmed. No node was stopped and no data was changed. A script passes -e confirm=true.

        - name: Stop the nodes
          ansible.builtin.include_tasks: ../tasks/stop-nodes.yml
          when: is_node

        - name: Fix the last entry
          ansible.builtin.include_tasks: ../tasks/with-keys.yml
          vars:
            script: "{{ plan_command }} --new-cluster {{ shown.cluster | quote }}"
            advice: The nodes are stopped, and install.yml would start them as they were.
          when: is_first
        - name: Require the plan that was confirmed
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that:
              - plan.index == shown.index or (plan.index > shown.index and (request.moment == 'end' or shown.archive_ended))
              - plan.entries_lost == 0 or shown.entries_lost > 0
              - plan.later_clusters == shown.later_clusters
            fail_msg: >-
              The target has changed since the plan was shown. Run this playbook again. The nodes are stopped, and
              install.yml would start them as they were.
        - name: Record the plan
          ansible.builtin.include_tasks: ../tasks/record-restore.yml
          vars:
            entries: "{{ nodes | map(attribute='unarchived') | map('int') | max }}"
            content: >-
              {{ {'stage': 'planned', 'request': request, 'plan': plan, 'former': former, 'standby': former_standby,
              'without_room': without_room, 'unarchived': entries | int} }}
