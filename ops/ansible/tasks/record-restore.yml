# Replaces the record of the restore with `content`, atomically and durably. vars/restore.yml describes it.
---
- name: Write the record of the restore
  delegate_to: localhost
  run_once: true
  ansible.builtin.shell:
    cmd: file={{ record_file | quote }} && cat >"$file.new" && sync "$file.new" && mv "$file.new" "$file" && sync "${file%/*}"
    stdin: "{{ content | to_nice_json }}"
  changed_when: true
