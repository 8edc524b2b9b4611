# The record of the latest restore, and what follows from the arguments of restore.yml. The record's stages are:
#
#   planned    The nodes are stopped, and the new id and the last entry are fixed. The old data is in its place.
#   restored   Every node's host has the same verified data, which now replaces the old.
#   switched   The data and the topology are those of the new cluster.
#   done       The files and the standby have followed.
---
record_file: "{{ okno_dir }}/state/restore.json"
record: "{{ (lookup('ansible.builtin.file', record_file) | from_json) if record_file is file else {} }}"
stage: "{{ record.stage | default('none') }}"

# A run continues the recorded restore only if these are the same.
request:
  moment: "{{ moment | string }}"
  source: "{{ source | default('') }}"
  of: "{{ of | default('') }}"
  backup: "{{ backup | default('') }}"
  later: "{{ later | default('keep-closed') }}"
  members: "{{ okno_members }}"

key_file: "{{ identity | default(okno_dir ~ '/state/backup.key') | expanduser | realpath }}"
target_options: "{{ ['--target=' ~ okno_backup_target] if okno_backup_target else okno_bucket_options }}"
source_place: "{{ source | default(target_options | first | default('') | regex_replace('^--target=', '')) }}"
source_options: >-
  {{ (['--from=' ~ source_place] + (okno_bucket_options[1:] if '://' in source_place else [])) | map('quote') | join(' ') }}
restore_command: >-
  oknoctl -o json restore {{ source_options }} --identity /dev/fd/3 --members {{ okno_members | quote }}
  --later {{ request.later | quote }}
  {{ '--accept-loss' if accept_loss | default(false) | bool else '' }}
  {{ '--skip-software' if skip_software | default(false) | bool else '' }}
  {{ '--verify-later' if verify_later | default(false) | bool else '' }}
