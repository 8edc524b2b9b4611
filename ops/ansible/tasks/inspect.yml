# Sets `main_unit`, `units` and `host`, and refuses a host whose data belongs to other certificate authorities.
---
- name: Describe the services
  ansible.builtin.set_fact:
    main_unit: "{{ 'okno' if okno_id is defined else 'okno-office' if okno_office is defined else 'haproxy' }}"
    units:
      okno:
        program: /usr/bin/okno
        user: okno
        group: okno
        folder_mode: "0750"
        data: /var/lib/okno/identity
        ca: /etc/okno/tls/clients-ca.pem
        settings: /etc/okno/okno.toml
        files: "{{ okno_files }}"
      okno-signer:
        program: /usr/bin/okno-signer
        user: okno-signer
        group: okno
        folder_mode: "0755"
        # The node shares the group, and must not read the keys.
        private: ^/etc/okno-signer/(?!trusted/|lists/|signer[.]toml$)
        files: "{{ okno_signer_files | default([]) }}"
      okno-office:
        program: /usr/bin/okno-office
        user: okno-office
        group: okno-office
        folder_mode: "0750"
        data: /var/lib/okno-office/machine.toml
        ca: /etc/okno-office/tls/ca.pem
        files: "{{ okno_files }}"
      haproxy:
        program: /usr/sbin/haproxy
        user: root
        group: root
        folder_mode: "0755"
        files: "{{ okno_files }}"

- name: Read the host's state
  vars:
    own: "{{ units[main_unit] }}"
  ansible.builtin.shell: |
    say() { name=$1; shift; if "$@" >/dev/null 2>&1; then echo "$name: true"; else echo "$name: false"; fi; }
    setting() { sed -n "s/^ *id *= *$1.*/\1/p" {{ own.settings | default('/dev/null') }} 2>/dev/null | head -n 1; }
    # ALT has apt-get too, but for .rpm files.
    if [ -e /etc/debian_version ]; then tool=dpkg
    elif command -v dnf >/dev/null; then tool=dnf
    elif command -v yum >/dev/null; then tool=yum
    else tool=apt-rpm; fi
    echo "tool: $tool"
    if [ $tool = dpkg ]; then
        say installed [ "$(dpkg-query -W -f '${Status}' {{ main_unit }} 2>/dev/null | cut -d ' ' -f 3)" = installed ]
    else
        say installed rpm -q {{ main_unit }}
    fi
    say has_user getent passwd {{ own.user }}
    say has_data test -e {{ own.data | default("''") }}
    say is_active systemctl is-active {{ main_unit }}
    echo "ca: '$(sha256sum {{ own.ca | default("''") }} 2>/dev/null)'"
    echo "node: '$(setting '\([0-9][0-9]*\)')'"
    echo "cluster: '$(setting '"\([-0-9a-f]*\)"')'"
  register: inspected
  changed_when: false
  check_mode: false

- name: Remember it
  ansible.builtin.set_fact:
    host: "{{ inspected.stdout | from_yaml }}"

- name: Refuse a host of another deployment
  when: host.has_data
  ansible.builtin.assert:
    quiet: true
    that:
      - host.ca in [''] + okno_files | map(attribute='sum') | list
      - host.cluster in ['', okno_cluster | default('')] or (okno_id_is_given and 'okno_nodes' in group_names)
      - host.node in ['', okno_id | default('') | string]
    fail_msg: >-
      {{ ansible_host }} holds data that does not belong to {{ inventory_hostname }} of this deployment:
      {{ ('it is node ' ~ host.node ~ ' of the cluster ' ~ host.cluster) if host.node else 'it trusts another authority' }}.
      Nothing was changed there. If {{ okno_dir }} was made anew, restore it from your copy. For a restored, promoted or
      hand-made cluster, set `id` and `authorities` in the topology. To reuse the host, stop its service and empty its data
      directory.
