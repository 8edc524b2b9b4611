# Brings all nodes back to a moment: `-e moment=2026-11-22T08:30:00+07:00`, or `-e moment=end` for all that the backups
# hold. It asks once. Repeat it to continue after an interruption (/usr/share/doc/okno/operator/restore.md).
---
- name: Check the arguments
  hosts: localhost
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/restore.yml]
  tasks:
    - name: Require an inventory and a moment
      ansible.builtin.assert:
        quiet: true
        that: [okno_format is defined, moment | default('') | string != '']
        fail_msg: Run this with -i okno-deploy/inventory.json, and with -e moment=TIME or -e moment=end. Nothing was changed.
    - name: Require the secret key
      ansible.builtin.assert:
        quiet: true
        that: key_file is file
        fail_msg: There is no file {{ key_file }}. Name the backups' secret key with -e identity=FILE. Nothing was changed.
    - name: Render a topology that an interrupted run may have changed
      ansible.builtin.include_tasks: tasks/render.yml
      vars: {action_word: render}
      when: stage == 'restored'
    - name: Read the inventory again
      ansible.builtin.meta: refresh_inventory

- name: Check the hosts
  ansible.builtin.import_playbook: plays/preflight.yml
  vars: {restoring: true, needed_hosts: "okno_nodes:okno_standby"}
- name: Plan the restore, ask, and stop the nodes
  ansible.builtin.import_playbook: plays/restore-plan.yml
- name: Restore the data
  ansible.builtin.import_playbook: plays/restore-data.yml

- name: Check the restored hosts
  ansible.builtin.import_playbook: plays/preflight.yml
  vars: {needed_hosts: okno_nodes}
- name: Start the nodes
  ansible.builtin.import_playbook: plays/start.yml

- name: Complete the new cluster
  hosts: okno_nodes[0]
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/restore.yml]
  tasks:
    - name: Raise the feature level
      delegate_to: localhost
      ansible.builtin.command:
        argv: "{{ okno_ctl + ['--yes', 'level', 'raise'] }}"
      register: raised
      changed_when: raised.rc == 0 and 'already' not in raised.stdout
      # An office server with an older program prevents it. The cluster works at its level, and the report says so.
      failed_when: false
    - name: Say that the offices can work
      ansible.builtin.debug:
        msg: Okno serves {{ okno_url }} again. The scans and the standby follow.

    # The operator's host may not reach the target, so a node's host acts as the administrator.
    - name: Restore the files
      ansible.builtin.include_tasks: tasks/with-keys.yml
      vars:
        context: "{{ lookup('ansible.builtin.file', okno_ctl[2]) }}"
        certificate: "{{ lookup('ansible.builtin.file', context | regex_findall('(?m)^cert = \"(.*)\"$') | first) }}"
        script: >-
          oknoctl -o json restore-files {{ source_options }} --identity /dev/fd/3 --cert /dev/fd/4 --key /dev/fd/4
          --ca /etc/okno/tls/clients-ca.pem --endpoints {{ okno_endpoint | quote }}
          --cluster {{ context | regex_findall('(?m)^cluster = \"(.*)\"$') | first | quote }}
        # Files that the target lacks must not keep the standby waiting. The report names them.
        passes: "{{ outcome.stdout is match('[{]') }}"
        advice: The cluster serves, but lacks scans.
    - name: Remember what the target lacks
      ansible.builtin.set_fact:
        lost_files: "{{ (outcome.stdout | from_json).left }}"

    - name: Retire the former standby
      when: record.standby != ''
      ansible.builtin.shell: >-
        runuser -u okno -- oknoctl --yes standby forget {{ target_options | map('quote') | join(' ') }}
        --of {{ record.former | quote }} {{ record.standby | quote }}
      register: forgotten
      changed_when: forgotten.rc == 0
      # The target may have been lost with the site.
      failed_when: forgotten.rc != 0 and 'holds nothing of cluster' not in forgotten.stderr

- name: Empty the standby
  hosts: okno_standby
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/restore.yml]
  tasks:
    - name: Ask which cluster it follows
      ansible.builtin.command: grep -qsF {{ record.plan.cluster | quote }} /var/lib/okno/standby.json
      register: follows
      changed_when: false
      failed_when: false
    - name: Clear the copy of the former cluster away
      when: host.installed and follows.rc != 0
      block:
        - name: Stop the standby
          ansible.builtin.systemd: {name: okno, state: stopped, enabled: false}
        - name: Clear its data directory
          ansible.builtin.include_tasks: tasks/clear-data.yml
          vars: {deletes: "{{ inventory_hostname in record.without_room }}"}
    - name: Inspect the host again
      ansible.builtin.import_tasks: tasks/inspect.yml
- name: Make the standby follow the new cluster
  ansible.builtin.import_playbook: plays/standby.yml

- name: Report
  hosts: okno_nodes:okno_standby
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/restore.yml]
  vars:
    left_out: "{{ groups['okno_standby'] | difference(ansible_play_hosts_all) }}"
    lost: "{{ hostvars[groups['okno_nodes'][0]].lost_files }}"
    level_raise: "{{ hostvars[groups['okno_nodes'][0]].raised }}"
  tasks:
    - name: Look for former data
      ansible.builtin.shell: ls -d /var/lib/okno/lost+found/okno-before-* /var/lib/okno/*/lost+found/okno-before-* 2>/dev/null || true
      register: former_data
      changed_when: false
    - name: Say how to remove it
      when: former_data.stdout != ''
      ansible.builtin.debug:
        msg: >-
          No erasure reaches the former data, so it holds erased people. When you have checked the result, run on
          {{ ansible_host }}: rm -r {{ former_data.stdout_lines | map('quote') | join(' ') }}
    - name: Say what is left to do
      run_once: true
      ansible.builtin.debug:
        msg: >-
          {{ ['Cluster ' ~ record.plan.cluster ~ ' has the data up to ' ~ record.plan.time ~ '.']
          + record.notes
          + (['The feature level is NOT raised. Remove the cause, and run `oknoctl level raise`: ' ~ level_raise.stderr] if level_raise.rc != 0 else [])
          + (['Run this playbook again when ' ~ left_out | join(', ') ~ ' can be reached.'] if left_out else [])
          + ['Renew your copy of ' ~ okno_topology ~ ' and ' ~ okno_dir ~ '/state, and run `' ~ okno_ctl | join(' ') ~ ' doctor`.'] }}
    - name: Record the end
      ansible.builtin.include_tasks: tasks/record-restore.yml
      vars: {content: "{{ record | combine({'stage': 'done'}) }}"}
      when: not left_out
    - name: Require all files
      run_once: true
      ansible.builtin.assert:
        quiet: true
        that: lost | length == 0
        fail_msg: >-
          The restore is complete but for {{ lost | length }} files. Run `oknoctl restore-files` with another target or key.
          {{ lost[:5] | map('dict2items') | map('map', attribute='value') | map('join', ' ') | join('; ') }}
