# Installs the package `deb` or `rpm` from the system's repositories.
---
- name: Install a package of the system
  ansible.builtin.shell: |
    case {{ host.tool | quote }} in
    dpkg) apt-get update -q; DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=300 {{ deb }} ;;
    apt-rpm) apt-get update -q; apt-get install -y -q {{ rpm }} ;;
    *) {{ host.tool | quote }} install -y {{ rpm }} ;;
    esac
  changed_when: true
