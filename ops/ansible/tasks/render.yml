# Runs `oknoctl deploy` with `action_word`, which is render or renew. The caller must refresh the inventory.
---
- name: Render the topology
  delegate_to: localhost
  run_once: true
  ansible.builtin.command:
    argv: ["{{ okno_ctl[0] }}", deploy, "{{ action_word }}", --topology, "{{ okno_topology }}", --dir, "{{ okno_dir }}", -o, json]
  register: rendered
  changed_when: rendered.rc == 0 and (rendered.stdout | from_json).changed | length > 0
