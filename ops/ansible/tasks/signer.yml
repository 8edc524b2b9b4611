# Sets up the signer. It has no state, so it restarts whenever its settings change.
---
- name: Look for OpenSSL's GOST engine
  ansible.builtin.command: okno-signer engine
  register: engine
  changed_when: false
  failed_when: false
- name: Install the engine
  ansible.builtin.include_tasks: system-package.yml
  vars: {deb: libengine-gost-openssl, rpm: openssl-gost-engine}
  when: engine.rc | default(0) == 1
- name: Copy the signer's files
  ansible.builtin.import_tasks: stage.yml
- name: Check and replace the signer's settings
  ansible.builtin.import_tasks: commit.yml
- name: Start the signer
  ansible.builtin.import_tasks: service.yml
- name: Wait until the signer listens
  ansible.builtin.wait_for: {path: /run/okno-signer/signer.sock, timeout: "{{ patience | default(180) }}"}
  register: listening
  failed_when: false
- name: Report a signer that does not listen
  ansible.builtin.include_tasks: unhealthy.yml
  vars: {reason: "{{ listening.msg }}"}
  when: listening.msg is defined
