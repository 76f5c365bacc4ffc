# Makes a cloud of the groups frontend, heads and nodes of an inventory; see docs/install/more-hosts.md.
- {hosts: frontend, become: true, roles: [eucad]}
- {hosts: heads, become: true, roles: [eucad]}
- {hosts: nodes, become: true, roles: [eucad]}
