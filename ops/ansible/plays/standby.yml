# Sets up the hosts of the standby, one at a time. They need no `okno init`.
---
- name: Give a new standby a backup
  hosts: okno_standby
  gather_facts: false
  any_errors_fatal: true
  tasks:
    # The standby's key does not open the backups from before it was added.
    - name: Take a backup
      delegate_to: localhost
      run_once: true
      when:
        - not upgrade | default(false)
        - ansible_play_hosts | map('extract', hostvars, 'host') | rejectattr('is_active') | list | length > 0
      ansible.builtin.command:
        argv: "{{ okno_ctl + ['backup', 'now'] }}"
      register: taken
      until: "'BACKUP_BUSY' not in taken.stderr"
      retries: "{{ (patience | default(180) | int / 3) | round(0, 'ceil') | int }}"
      delay: 3
      changed_when: true

- name: Set up the standby
  hosts: okno_standby
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Set the node up
      ansible.builtin.import_tasks: ../tasks/node.yml
    - name: Wait until it follows the archive
      ansible.builtin.include_tasks: ../tasks/wait-url.yml
      # A problem would stand after the number.
      vars: {unit: okno, url: "http://{{ okno_metrics | default('127.0.0.1:7402') }}/readyz", expected: "(?m)standby, following at entry [0-9]+$"}
