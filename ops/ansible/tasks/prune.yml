# Removes the files that an earlier run copied for `unit` and that are no longer rendered, such as a distrusted
# certificate. It touches no other file.
---
- name: Remove the files that are no longer rendered
  ansible.builtin.shell:
    cmd: |
      set -e
      list=/var/lib/okno-deploy/{{ unit }}.files
      cat >$list.new
      touch $list
      grep -Fxvf $list.new $list | xargs -r -d '\n' rm -fv --
      mv $list.new $list
    stdin: "{{ units[unit].files | map(attribute='path') | join('\n') }}"
  register: pruned
  changed_when: pruned.stdout != ''
