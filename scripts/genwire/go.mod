module eucad/scripts/genwire

go 1.27.0
