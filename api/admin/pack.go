package admin

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/lambda"
	"eucad/store/module/rds"
)

// PacksPath is the route of the packs that service guests boot from.
const PacksPath = "/packs"

// A Pack is an installed pack and its use.
type Pack struct {
	cloud.Pack
	Functions int // of which a version needs it
	Guests    int // that have it, or a pack that it has replaced

	Databases []string `json:",omitempty"` // their ARNs
}

// users returns a text such as "2 functions and 1 database", or "".
func (p *Pack) users() string {
	var all []string
	if p.Functions > 0 {
		all = append(all, Plural(p.Functions, "function"))
	}
	if len(p.Databases) > 0 {
		all = append(all, Plural(len(p.Databases), "database"))
	}
	return strings.Join(all, " and ")
}

// SizeBytes returns the size of all its files.
func (p *Pack) SizeBytes() int64 { return p.Image.SizeBytes + p.Kernel.SizeBytes + p.Initrd.SizeBytes }

func (s *Server) handlePacks(mux *http.ServeMux) {
	mux.HandleFunc("POST "+PacksPath, importer("ImportPack", s.importPack))
	mux.Handle("GET "+PacksPath, answer(func(r *http.Request) ([]Pack, error) { return s.sortedPacks(r.Context()) }))
	mux.Handle("DELETE "+PacksPath+"/{name}", answer(s.removePack))
}

// readPacks returns the packs by name, including those that are needed but that are missing.
func readPacks(ctx context.Context, rx store.Rx) (map[string]*Pack, error) {
	packs := map[string]*Pack{}
	pack := func(name string) *Pack {
		if packs[name] == nil {
			packs[name] = &Pack{Pack: cloud.Pack{Name: name}}
		}
		return packs[name]
	}
	installed, err := ec2.Packs(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, p := range installed {
		pack(p.Name).Pack = p
	}
	delete(packs, cloud.SupervisorPack) // it is part of eucad
	versions, err := lambda.Versions.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	counted := map[[2]string]bool{}
	for _, v := range versions {
		for _, name := range packsOf(lambda.PackOf(v.Runtime)) {
			if use := [2]string{name, v.FunctionARN()}; !counted[use] {
				counted[use] = true
				pack(name).Functions++
			}
		}
	}
	databases, err := rds.Databases.All(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, d := range slices.DeleteFunc(databases, func(d rds.Database) bool { return !d.Deleted.IsZero() }) {
		for _, name := range packsOf(d.Pack) {
			pack(name).Databases = append(pack(name).Databases, d.ARN())
		}
	}
	guests, err := serviceGuests(ctx, rx, "")
	for _, i := range guests {
		for _, name := range packsOf(i.Service.Pack) {
			if p := packs[name]; p != nil && !i.Ending() {
				p.Guests++
			}
		}
	}
	return packs, err
}

// packsOf returns the packs of a guest with a runtime's pack, which may be "".
func packsOf(runtime string) []string {
	if runtime == "" {
		return []string{cloud.BasePack}
	}
	return []string{cloud.BasePack, runtime}
}

// Installed reports whether the cloud has the pack. Otherwise only its users name it.
func (p *Pack) Installed() bool { return p.Image.Hash != "" }

func (s *Server) sortedPacks(ctx context.Context) (all []Pack, err error) {
	all = []Pack{}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		packs, err := readPacks(ctx, rx)
		for _, name := range slices.Sorted(maps.Keys(packs)) {
			if p := packs[name]; p.Installed() || !s.Simulated {
				all = append(all, *p)
			}
		}
		return err
	})
	return all, err
}

// removePack refuses a pack that functions or databases need, unless the parameter force is true.
func (s *Server) removePack(r *http.Request) (removed Pack, err error) {
	ctx, name := audited(r, "RemovePack"), r.PathValue("name")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		packs, err := readPacks(ctx, tx.Rx)
		if err != nil {
			return err
		}
		p := packs[name]
		if p == nil || !p.Installed() {
			return cloud.Faultf(cloud.NoSuchEntity, "The pack %q is not installed. See: eucad pack list", name)
		}
		if p.users() != "" && r.FormValue("force") != "true" {
			return cloud.Faultf("DependencyViolation", "The pack %s is used by %s. Without it, calls of functions fail, "+
				"and databases cannot be restored. To remove it anyway, add --force.", name, p.users())
		}
		removed = *p
		if err := ec2.DeletePack(ctx, tx, name); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return removed, err
}
