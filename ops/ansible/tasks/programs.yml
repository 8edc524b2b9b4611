# Gives the host of a node the user okno and the package.
---
- name: Create the service's account
  # Files on a shared backup folder need one owner on all hosts.
  when: not host.has_user
  block:
    - name: Create the group okno
      ansible.builtin.group: {name: okno, gid: 64001, system: true}
    - name: Create the user okno
      ansible.builtin.user:
        {name: okno, uid: 64001, group: okno, system: true, home: /var/lib/okno, create_home: false, shell: /bin/false}

- name: Install the package
  ansible.builtin.include_tasks: package.yml
  vars: {unit: okno}
  when: upgrade | default(false) or not host.installed
