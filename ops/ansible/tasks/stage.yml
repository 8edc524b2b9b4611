# Copies the files of `unit` that differ, and sets `stale`. Each file is replaced atomically. A settings file gets the
# suffix .new until commit.yml has checked it. A renewal copies only certificates and lists.
---
- name: Compare the files
  ansible.builtin.shell:
    cmd: install -d -m 0700 /var/lib/okno-deploy && { xargs -d '\n' sha256sum -- 2>/dev/null || true; }
    stdin: "{{ units[unit].files | map(attribute='path') | join('\n') }}"
  register: present
  changed_when: false
  check_mode: false

- name: List those that differ
  vars:
    different: "{{ units[unit].files | rejectattr('sum', 'in', present.stdout_lines) | list }}"
  ansible.builtin.set_fact:
    stale: "{{ different | selectattr('renewed') | list if renewal | default(false) else different }}"

- name: Create their folders
  loop: "{{ stale | map(attribute='path') | map('dirname') | unique | list }}"
  ansible.builtin.file:
    {path: "{{ item }}", state: directory, owner: root, group: "{{ units[unit].group }}", mode: "{{ units[unit].folder_mode }}"}

- name: Copy them
  loop: "{{ stale }}"
  loop_control: {label: "{{ item.path }}"}
  diff: false
  vars:
    is_private: "{{ item.path is match(units[unit].private | default('$')) }}"
  ansible.builtin.copy:
    src: "{{ okno_dir }}/rendered/hosts/{{ inventory_hostname }}{{ item.path }}"
    dest: "{{ item.path }}{{ '.new' if item.check else '' }}"
    owner: "{{ units[unit].user if is_private else 'root' }}"
    group: "{{ units[unit].group }}"
    mode: "{{ '0600' if is_private else '0640' }}"
