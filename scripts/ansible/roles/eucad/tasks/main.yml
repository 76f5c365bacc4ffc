- name: Copy the package
  ansible.builtin.copy:
    src: "{{ eucad_package }}"
    dest: /var/cache/eucad/
    mode: "0644"
  register: eucad_copy

- name: Install eucad (Debian, Ubuntu)
  when: eucad_package is search('\.deb$')
  block:
    - name: Install guest firmware and Xen support
      ansible.builtin.apt:
        name: "{{ eucad_extras.deb +
          (eucad_xen_extras.deb if 'xen' in ansible_facts.virtualization_tech_host else []) }}"
        install_recommends: false
        update_cache: "{{ eucad_update_cache }}"
    - name: Install the package
      ansible.builtin.apt:
        deb: "{{ eucad_copy.dest }}"
        install_recommends: false

- name: Install eucad (EL)
  when: eucad_package is search('\.rpm$')
  ansible.builtin.dnf:
    name: "{{ eucad_copy.dest }}"
    disable_gpg_check: true # it is the operator's own file

- name: Check whether the host has joined
  ansible.builtin.stat:
    path: "{{ eucad_settings.dir | default('/var/lib/eucad') }}/peer/host.json"
  register: eucad_identity

- name: Read the cloud's region
  ansible.builtin.slurp:
    src: "{{ hostvars[eucad_frontend].eucad_settings.dir | default('/var/lib/eucad') }}/region"
  delegate_to: "{{ eucad_frontend }}"
  when: inventory_hostname != eucad_frontend and not eucad_identity.stat.exists
  register: eucad_region_file

- name: Create a join token
  ansible.builtin.command: >-
    eucad token create --ttl 10m --zone {{ eucad_zone | quote }} --name {{ ansible_facts.nodename | quote }}
    --role {{ 'cluster' if 'cluster' in eucad_role else 'node' }}
  delegate_to: "{{ eucad_frontend }}"
  when: inventory_hostname != eucad_frontend and not eucad_identity.stat.exists
  register: eucad_token
  no_log: true

- name: Configure and start eucad
  ansible.builtin.command:
    cmd: >-
      eucad setup --role {{ eucad_role | quote }} {{ '' if eucad_token is skipped else '--token /dev/stdin' }}
      {% for name, value in eucad_settings.items() %} --{{ name }}={{ value | quote }}{% endfor %}
    stdin: "{{ eucad_token.stdout | default(omit) }}"
  register: eucad_setup
  # Releases up to 0.7 print "eucad runs as it did".
  changed_when: eucad_setup.stdout is not search('already running|as it did')
  failed_when: false
  no_log: true # the host's journal would have the token

- name: Report the setup failure
  ansible.builtin.fail:
    msg: "{{ eucad_setup.stderr }}"
  when: eucad_setup.rc | default(0) != 0

- name: Wait until the node is in service
  ansible.builtin.command: eucad node list --json
  delegate_to: "{{ eucad_frontend }}"
  when: "'node' in eucad_role and not ansible_check_mode"
  register: eucad_nodes
  until: eucad_nodes.stdout | from_json | selectattr('name', '==', ansible_facts.nodename) | rejectattr('lost') | list | length > 0
  retries: 60
  delay: 2
  changed_when: false
