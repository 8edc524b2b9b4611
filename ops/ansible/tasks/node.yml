# Brings one node to the rendered state, and starts or restarts it if necessary. `gate` guards the restart.
---
- name: Install the programs
  ansible.builtin.import_tasks: programs.yml

- name: Set up the signer
  ansible.builtin.include_tasks: signer.yml
  vars: {unit: okno-signer, gate: ""}
  when: okno_signer_files | length > 0

- name: Set up the node
  vars: {unit: okno}
  block:
    - name: Copy the files
      ansible.builtin.import_tasks: stage.yml

    - name: Prepare the backup folder
      when: okno_backup_target != ''
      throttle: 1
      ansible.builtin.shell: |
        set -e
        target={{ okno_backup_target | quote }}
        runuser -u okno -- test -w "$target" || chown okno: "$target"
        before=$(ls -A "$target")
        runuser -u okno -- oknoctl backup init --target "$target" >/dev/null
        [ -n "$(echo "$before" | grep -v '^lost+found$')" ] || echo prepared
      register: prepared
      changed_when: prepared.stdout == 'prepared'

    - name: Prepare the backup bucket
      when: okno_bucket_options | length > 0
      throttle: 1
      vars:
        stamp: /var/lib/okno-deploy/bucket-{{ okno_bucket_options | join(' ') | hash('sha256') }}
      ansible.builtin.shell:
        cmd: oknoctl backup init {{ okno_bucket_options | map('quote') | join(' ') }} && touch {{ stamp }}
        creates: "{{ stamp }}"

    - name: Install the state's schemas
      loop: "{{ okno_schemas_for }}"
      vars:
        sums: "{{ okno_files | selectattr('path', 'match', '/etc/okno/(schemas/|modules/|[^/]*[.]toml)') | map(attribute='sum') }}"
        stamp: /var/lib/okno-deploy/schemas-{{ (item ~ sums | join) | hash('sha256') }}
        staged: "{{ item ~ ('.new' if item in stale | map(attribute='path') else '') }}"
      ansible.builtin.shell:
        cmd: umask 022 && okno-smev --config {{ staged | quote }} schemas install /etc/okno/schemas && touch {{ stamp }}
        creates: "{{ stamp }}"

    - name: Check and replace the settings
      ansible.builtin.import_tasks: commit.yml

    - name: Create the node
      ansible.builtin.include_tasks: create-node.yml
      when: "'okno_nodes' in group_names"

    - name: Start the node
      ansible.builtin.import_tasks: service.yml
