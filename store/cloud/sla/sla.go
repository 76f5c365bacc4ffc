// Package sla compares the service that accounts received, as package usage measures it, with an operator's targets.
package sla
