# The .deb or .rpm, on the machine that runs Ansible.
eucad_package: ""

# The host of the inventory that is the front end; it makes the others' tokens.
eucad_frontend: "{{ groups['frontend'][0] }}"

# all or frontend there; node, cluster or cluster,node elsewhere.
eucad_role: "{{ 'all' if inventory_hostname == eucad_frontend else 'cluster' if 'heads' in group_names else 'node' }}"

# Of hosts that join. That of the front end is its region's name and an a.
eucad_zone: eucad-1a

# Whether apt asks its mirror first.
eucad_update_cache: true

# More flags of eucad, such as {peer-listen: "10.0.0.1:8774"} on the front end. All other hosts
# need join: the address of the front end or, for a node, of its zone's head.
eucad_settings: {}
