# Invites and joins a new office server, and sets `joined`. An office whose former server is in charge is refused.
---
- name: Look for the office in the directory
  delegate_to: localhost
  ansible.builtin.command:
    argv: "{{ okno_ctl + ['directory', 'office', 'show', okno_office] }}"
  register: directory
  changed_when: false
  failed_when: directory.rc not in [0, 1]

- name: Say that the office is missing
  when: directory.rc != 0
  ansible.builtin.debug:
    msg: >-
      The server of {{ okno_office }} waits for its office. Create that with `oknoctl directory office put`, and run this
      playbook again.

- name: Invite the server
  when: directory.rc == 0
  delegate_to: localhost
  ansible.builtin.command:
    argv: "{{ okno_ctl + ['office', 'invite', okno_office, '-o', 'json'] }}"
  register: invited
  changed_when: invited.rc == 0
  failed_when: false
  no_log: true

- name: Join
  when: invited is changed
  ansible.builtin.shell:
    cmd: read -r code && runuser -u okno-office -- okno-office join --code "$code"
    stdin: "{{ (invited.stdout | from_json).code }}"
  register: joined
  changed_when: joined.rc == 0
  failed_when: false
  no_log: true

- name: Require the join
  when: directory.rc == 0
  ansible.builtin.assert:
    quiet: true
    that: joined is changed
    fail_msg: >-
      The server of {{ okno_office }} has not joined. If it replaces a lost one, run `oknoctl office give-up {{ okno_office }}`
      first. {{ joined.stderr | default(invited.stderr) }}

- name: Keep the recovery code
  when: joined is changed
  vars:
    path: "{{ okno_dir }}/recovery-code-{{ okno_office }}.txt"
  block:
    - name: Store the recovery code
      delegate_to: localhost
      ansible.builtin.copy: {dest: "{{ path }}", content: "{{ joined.stdout }}\n", mode: "0600"}
      no_log: true
    - name: Say where it is
      ansible.builtin.debug:
        msg: "Print {{ path }} for the office's safe, and delete it."
