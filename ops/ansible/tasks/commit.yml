# Lets the programs check the settings of `unit`, and only then puts the staged ones in place.
---
- name: Check the settings
  loop: "{{ units[unit].files | selectattr('check') | list }}"
  loop_control: {label: "{{ item.path }}"}
  vars:
    staged: "{{ item.path ~ ('.new' if item.path in stale | map(attribute='path') else '') }}"
  ansible.builtin.command:
    argv: "{{ ['runuser', '-u', units[unit].user, '--'] + item.check + [staged] }}"
  register: checked
  changed_when: false
  failed_when: false

- name: Require valid settings
  vars:
    refused: "{{ checked.results | selectattr('rc', 'defined') | rejectattr('rc', 'eq', 0) | list }}"
  ansible.builtin.assert:
    quiet: true
    that: refused | length == 0
    fail_msg: >-
      {{ ansible_host }} refuses its settings, so they were not applied and {{ unit }} was not restarted.
      {{ 'The package has already been replaced, so the service may not survive a restart.' if upgrade | default(false) else '' }}
      Correct the cause and run this playbook again. {{ refused | map(attribute='stderr') | join(' ') }}

- name: Keep the settings of a host that was installed by hand
  when: host.has_data or host.is_active
  loop: "{{ stale | selectattr('check') | map(attribute='path') | list }}"
  ansible.builtin.shell:
    cmd: test ! -e {{ item | quote }} || cp -p -- {{ item | quote }} {{ (item ~ '.by-hand') | quote }}
    # prune.yml writes this list after the first run.
    creates: /var/lib/okno-deploy/{{ unit }}.files

- name: Replace the settings
  loop: "{{ stale | selectattr('check') | map(attribute='path') | list }}"
  ansible.builtin.command:
    argv: [mv, --, "{{ item }}.new", "{{ item }}"]
  changed_when: true

- name: Remove former files
  ansible.builtin.import_tasks: prune.yml
