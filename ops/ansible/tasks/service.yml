# Starts `unit`, or restarts it if its program or settings differ from those that it was last started with. That record
# is on the host, so a run after an interruption still restarts it. The tasks of the file `gate` guard a restart.
---
- name: Compare the service with its files
  ansible.builtin.shell:
    cmd: |
      { xargs -d '\n' sha256sum --; stat -L -c '%i %s %Y' {{ units[unit].program }}; } | sha256sum | sed 's/^\([0-9a-f]*\).*/wanted: "\1"/'
      echo "started: '$(cat /var/lib/okno-deploy/{{ unit }}.started 2>/dev/null)'"
      echo "state: '$(systemctl is-active {{ unit }})'"
    stdin: "{{ units[unit].files | selectattr('watched') | map(attribute='path') | join('\n') }}"
  register: compared
  changed_when: false

- name: Start or restart the service
  vars:
    service: "{{ compared.stdout | from_yaml }}"
  when: service.state != 'active' or service.started != service.wanted
  block:
    - name: Check that it may stop
      ansible.builtin.include_tasks: "{{ gate }}"
      when: gate | default('') != '' and service.state == 'active'
    - name: Forget the former start
      ansible.builtin.file: {path: "/var/lib/okno-deploy/{{ unit }}.started", state: absent}
    - name: Restart the service
      ansible.builtin.systemd:
        name: "{{ unit }}"
        state: "{{ 'reloaded' if unit == 'haproxy' else 'restarted' }}"
        enabled: true
      register: restarted
      failed_when: false
    - name: Report a failed start
      ansible.builtin.include_tasks: unhealthy.yml
      vars: {reason: "{{ restarted.msg }}"}
      when: restarted.msg is defined
    - name: Record the start
      ansible.builtin.shell: echo {{ service.wanted | quote }} >/var/lib/okno-deploy/{{ unit }}.started
      changed_when: true
