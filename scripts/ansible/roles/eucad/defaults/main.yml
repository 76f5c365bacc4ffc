# The .deb or .rpm, on the machine that runs Ansible.
eucad_package: ""

# The inventory host that is the front end. It creates the join tokens of the other hosts.
eucad_frontend: "{{ groups['frontend'][0] }}"

# On the front end: all or frontend. On other hosts: node, cluster or cluster,node.
eucad_role: "{{ 'all' if inventory_hostname == eucad_frontend else 'cluster' if 'heads' in group_names else 'node' }}"

# The zone of a joining host. The default is the front end's: the cloud's region followed by "a".
eucad_zone: "{{ eucad_region_file.content | b64decode | trim }}a"

# Whether to update apt's package lists first.
eucad_update_cache: true

# Additional eucad flags, such as {peer-listen: "10.0.0.1:8774"} on the front end. All other hosts
# need join: the address of the front end or, for a node, of its zone's head.
eucad_settings: {}
