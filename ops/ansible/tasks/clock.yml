# After a boot, a node waits until the kernel calls its clock synchronized. A container has its host's clock.
---
- name: Ask whether the clock is synchronized
  ansible.builtin.shell: |
    systemd-detect-virt --quiet --container || LC_ALL=C timedatectl status | grep -q 'synchronized: yes'
  register: clock
  changed_when: false
  failed_when: false
  check_mode: false

# An existing node only gets the warning, so that nothing delays a renewal or an upgrade.
- name: Require a time service
  when: clock.rc != 0 and not any_clock | default(false) | bool
  ansible.builtin.debug:
    msg: >-
      The clock of {{ ansible_host }} is not synchronized. After a power cut the node would wait five minutes, and then believe
      its hardware clock. Set up chrony with `rtcsync`, or pass -e any_clock=true.
  failed_when: not (host.has_data or host.is_active)
