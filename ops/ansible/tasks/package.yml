# Installs the file that the preflight found for `unit`, unless exactly this file is installed. It may be older than the
# installed one, which is how an upgrade is rolled back. No package restarts a service.
---
- name: Read the package's checksum
  delegate_to: localhost
  ansible.builtin.stat: {path: "{{ package_files.files[0].path }}", checksum_algorithm: sha256}
  register: package_file

- name: Read the checksum of the installed package
  ansible.builtin.shell: install -d -m 0700 /var/lib/okno-deploy && { cat /var/lib/okno-deploy/{{ unit }}.package || true; }
  register: package_stamp
  changed_when: false

- name: Install another package
  when: not host.installed or package_stamp.stdout != package_file.stat.checksum
  vars:
    file: /var/lib/okno-deploy/{{ unit }}.{{ 'deb' if host.tool == 'dpkg' else 'rpm' }}
  block:
    - name: Copy the package
      ansible.builtin.copy: {src: "{{ package_file.stat.path }}", dest: "{{ file }}", mode: "0644"}
    - name: Run the package manager
      ansible.builtin.shell: |
        set -e
        rm -f /var/lib/okno-deploy/{{ unit }}.package
        case {{ host.tool | quote }} in
        dpkg)
            export DEBIAN_FRONTEND=noninteractive
            # An interrupted run may have left a package unconfigured, and a closed network may have no mirror.
            dpkg --configure -a --force-confold || true
            {{ 'true' if host.installed else 'apt-get update -q || true' }}
            apt-get install -y -q --reinstall --allow-downgrades --no-install-recommends -o DPkg::Lock::Timeout=300 \
                -o Dpkg::Options::=--force-confold {{ file }} ;;
        *)
            # The package manager brings the dependencies. rpm itself also takes an older or an equal version.
            rpm -q {{ unit }} || {{ 'apt-get' if host.tool == 'apt-rpm' else host.tool | quote }} install -y {{ file }}
            if {{ 'true' if host.installed else 'false' }}; then
                rpm -U --oldpackage --replacepkgs {{ file }} || {{ 'apt-get' if host.tool == 'apt-rpm' else host.tool | quote }} install -y {{ file }}
            fi ;;
        esac
        echo {{ package_file.stat.checksum }} >/var/lib/okno-deploy/{{ unit }}.package
        rm {{ file }}
      changed_when: true
