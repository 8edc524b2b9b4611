# Runs the shell text `script` as the user okno, and sets `outcome`. The script finds the backups' secret key in
# /dev/fd/3, and `certificate` in /dev/fd/4. Both are files in memory that have no name, so they vanish with the script
# however it ends, also if the playbook was killed. A failure stops the playbook with `advice`, unless `passes` is true.
---
- name: Run oknoctl with the secret key
  vars:
    prelude: |
      set -e
      cd /
      ulimit -c 0
      for descriptor in 3 4; do
          file=$(mktemp -p /dev/shm)
          eval "exec $descriptor>$file"
          rm "$file"
          read -r secret
          printf %s "$secret" | base64 -d >&$descriptor
      done
  ansible.builtin.shell:
    cmd: runuser -u okno -- sh -c {{ (prelude ~ script) | quote }}
    stdin: |
      {{ lookup('ansible.builtin.file', key_file) | b64encode }}
      {{ certificate | default('') | b64encode }}
  register: outcome
  # A node that has just stopped may still have a lease on the target.
  until: "'in use: ' not in outcome.stderr | default('')"
  retries: "{{ (patience | default(180) | int / 3) | round(0, 'ceil') | int }}"
  delay: 3
  changed_when: "'--plan' not in script"
  failed_when: false
  ignore_errors: true
  # Otherwise the key would reach the host's system log.
  no_log: true
- name: Require its success
  ansible.builtin.assert:
    quiet: true
    that: outcome.rc | default(1) == 0 or passes | default(false)
    fail_msg:
      - "{{ outcome.stderr | default('') or outcome.msg | default('') }}"
      - Correct the cause, and run this playbook again. {{ advice }}
