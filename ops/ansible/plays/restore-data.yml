# Restores on all nodes' hosts at once, into a folder beside the old data. Only when all have the same result does it
# replace the old data, and the topology gets the new cluster's id.
---
- name: Restore the data
  hosts: okno_nodes
  gather_facts: false
  any_errors_fatal: true
  vars_files: [../vars/restore.yml]
  vars:
    plan: "{{ record.plan }}"
    work: /var/lib/okno/restore-{{ plan.cluster }}
    results: "{{ ansible_play_hosts_all | map('extract', hostvars, ['outcome', 'stdout']) | map('from_json') | list }}"
    incomplete: "{{ results | map(attribute='dropped') | select | map(attribute='incomplete') | select | unique | list }}"
    way_back: The nodes are stopped. To give the restore up, see /usr/share/doc/okno/operator/restore.md.
  tasks:
    - name: Restore beside the old data
      when: stage == 'planned'
      block:
        - name: Require all work of the stopped nodes in the archive
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that: record.unarchived == 0 or accept_incomplete | default(false) | bool
            fail_msg: >-
              The nodes' last {{ record.unarchived }} entries have not reached the archive, so they would be neither restored
              nor listed. To do without them, add -e accept_incomplete=true. {{ way_back }}
        - name: Delete the old data where there is no room for it
          ansible.builtin.include_tasks: ../tasks/clear-data.yml
          vars: {deletes: true}
          when: inventory_hostname in record.without_room
        - name: Give the data directory to the service
          ansible.builtin.file: {path: /var/lib/okno, state: directory, owner: okno, group: okno}
        - name: Restore
          ansible.builtin.include_tasks: ../tasks/with-keys.yml
          vars:
            advice: "{{ way_back }}"
            # The command of an interrupted run goes on by itself. The lock waits for it, and its result is used.
            script: |
              exec 5</var/lib/okno
              flock 5
              {{ 'true' if accept_incomplete | default(false) | bool else 'false' }} ||
                  ! grep -qs '"incomplete": *"' {{ work }}/result || rm {{ work }}/result
              if [ ! -e {{ work }}/result ]; then
                  rm -rf /var/lib/okno/restore-*
                  mkdir {{ work }}
                  {{ restore_command }} --of {{ plan.of | quote }} --backup {{ plan.backup | quote }} --until {{ plan.index }} \
                      --new-cluster {{ plan.cluster }} --to {{ okno_id }}={{ work }}/data >{{ work }}/result.new
                  sync {{ work }}/result.new
                  mv {{ work }}/result.new {{ work }}/result
              fi
              cat {{ work }}/result

        - name: Compare the hosts' hash chains
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that:
              - results | map(attribute='chain') | unique | list | length == 1
              - results | map(attribute='generation') | unique | list | length == 1
            fail_msg: >-
              The hosts have restored different data: chains {{ results | map(attribute='chain') | join(', ') }}, generations
              {{ results | map(attribute='generation') | join(', ') }}. Give all the same target and package, delete {{ work }}
              on each, and run this playbook again. {{ way_back }}
        - name: Require a complete review of the later history
          run_once: true
          ansible.builtin.assert:
            quiet: true
            that: incomplete | length == 0 or accept_incomplete | default(false) | bool
            fail_msg: >-
              The review is incomplete, so dropped work may be unlisted and withdrawn access may work again:
              {{ incomplete | join('; ') }}. Repair the target and run this playbook again, or add -e accept_incomplete=true.
              {{ way_back }}

        - name: Record the result
          ansible.builtin.include_tasks: ../tasks/record-restore.yml
          vars:
            result: "{{ results[0] }}"
            counts: "{{ (result.dropped or {'counts': {}}).counts.items() | map('join', ' ') | join(', ') }}"
            notes:
              - "{{ ('DROPPED: ' ~ counts ~ '. Work through /var/lib/okno/dropped.csv on any node.') if counts else '' }}"
              - "{{ ('The review is incomplete, so check who has access: ' ~ incomplete | join('; ')) if incomplete else '' }}"
              - "{{ ('LOST: the last ' ~ record.unarchived ~ ' entries, which are in no list.') if record.unarchived else '' }}"
              - "{{ ('LOST: ' ~ result.erasures_lost ~ '; erase those records again from the acts.') if result.erasures_lost else '' }}"
              - "{{ 'The source cannot be written, so another restore from it would repeat numbers.' if result.generation_forgotten else '' }}"
            content: "{{ record | combine({'stage': 'restored', 'notes': notes | select | list}) }}"

    - name: Replace the old data
      when: stage == 'restored'
      block:
        - name: Ask how far the host is
          ansible.builtin.shell: test -d {{ work }}/data && test ! -e {{ work }}/cleared
          register: has_old_data
          changed_when: false
          failed_when: false
        - name: Set the old data aside
          ansible.builtin.include_tasks: ../tasks/clear-data.yml
          vars: {deletes: false}
          when: has_old_data.rc == 0
        # The identity comes last, because it makes the directory a node.
        - name: Put the restored data in its place
          ansible.builtin.shell: |
            set -e
            cd /var/lib/okno
            if [ -d {{ work }}/data ]; then
                touch {{ work }}/cleared
                sync -f .
                find {{ work }}/data -mindepth 1 -maxdepth 1 ! -name identity -exec mv -t . {} +
                sync -f .
                [ ! -e {{ work }}/data/identity ] || mv {{ work }}/data/identity .
                rmdir {{ work }}/data
            fi
            rm -rf {{ work }}
            sync -f .
            [ -e identity ] && grep -qF {{ plan.cluster }} lineage.json ||
                { echo "The restored data is gone. Mount its volume, or delete "{{ record_file | quote }}" to begin anew." >&2; exit 1; }
          changed_when: true

        - name: Give the topology the new cluster
          delegate_to: localhost
          run_once: true
          vars:
            former_lines: >-
              (?m)^[ \t]*(id[ \t]*=[ \t]*["'][-0-9a-fA-F]{32,36}["']|founders[ \t]*=).*\n?
          ansible.builtin.copy:
            dest: "{{ okno_topology }}"
            follow: true
            content: |
              id = "{{ plan.cluster }}"
              founders = "{{ okno_members }}"
              {{ lookup('ansible.builtin.file', okno_topology) | regex_replace(former_lines, '') }}
        - name: Render it
          ansible.builtin.include_tasks: ../tasks/render.yml
          vars: {action_word: render}
        - name: Record the switch
          ansible.builtin.include_tasks: ../tasks/record-restore.yml
          vars: {content: "{{ record | combine({'stage': 'switched'}) }}"}
    - name: Read the inventory again
      ansible.builtin.meta: refresh_inventory
