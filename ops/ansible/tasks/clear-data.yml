# Empties the data directory of a stopped service, but for an unfinished restore. Unless `deletes` is true, the data
# moves into lost+found: that is on the same encrypted volume, only root can read it, and all programs ignore it.
---
- name: Clear the data directory
  ansible.builtin.shell: |
    set -e
    clear() (
        cd "$1"
        aside=lost+found/okno-before-{{ record.plan.cluster }}
        for name in * .[!.]*; do
            case $name in lost+found | .snapshot | .snapshots | .zfs | restore-*) continue ;; esac
            [ -e "$name" ] || continue
            # The scans may have a volume of their own.
            if mountpoint -q "$name" || [ -L "$name" -a -d "$name" ]; then
                clear "./$name"
            elif {{ 'true' if deletes else 'false' }}; then
                rm -rf -- "$name"
            else
                install -d -m 0700 lost+found $aside
                mv --backup=numbered -T -- "$name" "$aside/$name"
            fi
        done
        sync -f .
    )
    clear /var/lib/okno
  changed_when: true
