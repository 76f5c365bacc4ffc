package metered

import (
	"fmt"
	"math/big"
	"slices"

	"go.starlark.net/syntax"
)

type rewriter struct {
	functions   []*syntax.Ident
	used        map[string]bool
	temporaries int
	depth       int
	err         error
}

// rewrite adds guards to a file, and returns the functions that it never refers to.
func rewrite(f *syntax.File) (unused []*syntax.Ident, err error) {
	r := rewriter{used: map[string]bool{}}
	f.Stmts = r.block(f.Stmts)
	return slices.DeleteFunc(r.functions, func(id *syntax.Ident) bool { return r.used[id.Name] }), r.err
}

func (r *rewriter) refuse(n syntax.Node, format string, args ...any) {
	if r.err == nil {
		r.err = syntax.Error{Pos: syntax.Start(n), Msg: fmt.Sprintf(format, args...)}
	}
}

func guard(name string, at syntax.Position, args ...syntax.Expr) syntax.Expr {
	return &syntax.CallExpr{Fn: &syntax.Ident{NamePos: at, Name: name}, Lparen: at, Args: args, Rparen: at}
}

func (r *rewriter) block(statements []syntax.Stmt) (out []syntax.Stmt) {
	for _, statement := range statements {
		switch s := statement.(type) {
		case *syntax.AssignStmt:
			out = append(out, r.assignment(s)...)
		case *syntax.DefStmt:
			r.functions = append(r.functions, s.Name)
			r.parameters(s.Params)
			s.Body = r.block(s.Body)
		case *syntax.ExprStmt:
			s.X = r.expr(s.X)
		case *syntax.ForStmt:
			r.target(s.Vars)
			s.X, s.Body = r.expr(s.X), r.block(s.Body)
		case *syntax.IfStmt:
			s.Cond, s.True, s.False = r.expr(s.Cond), r.block(s.True), r.block(s.False)
		case *syntax.ReturnStmt:
			s.Result = r.expr(s.Result)
		case *syntax.BranchStmt, *syntax.LoadStmt, *syntax.WhileStmt: // the interpreter refuses the last two
		default:
			r.refuse(s, "unsupported statement")
		}
		out = append(out, statement)
	}
	return out
}

// assignment rewrites s, and returns the statements that must precede it.
func (r *rewriter) assignment(s *syntax.AssignStmt) (before []syntax.Stmt) {
	if name, ok := s.LHS.(*syntax.Ident); ok {
		if _, ok := s.RHS.(*syntax.LambdaExpr); ok {
			r.functions = append(r.functions, name)
		}
	}
	r.target(s.LHS)
	s.RHS = r.expr(s.RHS)
	op, ok := assignments[s.Op]
	if !ok || isCheap(op, s.LHS, s.RHS) {
		return nil
	}
	// The guard reads the target too, but the target's operands must be evaluated only once.
	hoist := func(e *syntax.Expr) syntax.Expr {
		if id, ok := (*e).(*syntax.Ident); ok {
			return new(*id)
		}
		r.temporaries++
		id := syntax.Ident{NamePos: s.OpPos, Name: fmt.Sprint("$", r.temporaries)}
		before = append(before, &syntax.AssignStmt{OpPos: s.OpPos, Op: syntax.EQ, LHS: new(id), RHS: *e})
		*e = new(id)
		return &id
	}
	var old syntax.Expr
	switch t := unparen(s.LHS).(type) {
	case *syntax.Ident:
		old = new(*t)
	case *syntax.IndexExpr:
		old = &syntax.IndexExpr{X: hoist(&t.X), Lbrack: t.Lbrack, Y: hoist(&t.Y), Rbrack: t.Rbrack}
	case *syntax.DotExpr:
		old = &syntax.DotExpr{X: hoist(&t.X), Dot: t.Dot, NamePos: t.NamePos, Name: t.Name}
	default:
		return nil // the resolver refuses it
	}
	s.RHS = guard(operatorGuard(s.Op), s.OpPos, old, s.RHS)
	return before
}

// target rewrites the operands of what is assigned to.
func (r *rewriter) target(e syntax.Expr) {
	var parts []syntax.Expr
	switch e := unparen(e).(type) {
	case *syntax.IndexExpr, *syntax.DotExpr:
		r.expr(e)
	case *syntax.ListExpr:
		parts = e.List
	case *syntax.TupleExpr:
		parts = e.List
	}
	for _, part := range parts {
		r.target(part)
	}
}

func (r *rewriter) parameters(all []syntax.Expr) {
	for _, p := range all {
		if withDefault, ok := p.(*syntax.BinaryExpr); ok {
			withDefault.Y = r.expr(withDefault.Y)
		}
	}
}

func (r *rewriter) list(all []syntax.Expr) {
	for i, e := range all {
		all[i] = r.expr(e)
	}
}

func (r *rewriter) key(e syntax.Expr, at syntax.Position) syntax.Expr {
	if e = r.expr(e); isSmall(e) {
		return e
	}
	return guard(keyGuard, at, e)
}

func (r *rewriter) expr(expr syntax.Expr) syntax.Expr {
	r.depth++
	defer func() { r.depth-- }()
	if expr != nil && r.depth > maxDepth {
		r.refuse(expr, "the expression is nested more than %d deep", maxDepth)
		return expr
	}
	switch e := expr.(type) {
	case nil:
	case *syntax.Ident:
		r.used[e.Name] = true
	case *syntax.Literal:
		if i, ok := e.Value.(*big.Int); ok && i.BitLen() > maxIntBits {
			r.refuse(e, "too large an integer: the limit is %d bits", maxIntBits)
		}
	case *syntax.BinaryExpr:
		if e.Op == syntax.EQ { // a named argument
			e.Y = r.expr(e.Y)
		} else if e.X, e.Y = r.expr(e.X), r.expr(e.Y); !isCheap(e.Op, e.X, e.Y) {
			return guard(operatorGuard(e.Op), e.OpPos, e.X, e.Y)
		}
	case *syntax.UnaryExpr:
		if e.X = r.expr(e.X); e.Op == syntax.STAR || e.Op == syntax.STARSTAR {
			e.X = guard(spreadGuard, e.OpPos, e.X)
		}
	case *syntax.CallExpr:
		r.list(e.Args)
		return guard(callGuard, e.Lparen, slices.Insert(e.Args, 0, r.expr(e.Fn))...)
	case *syntax.Comprehension:
		r.clauses(e.Clauses)
		e.Body = r.expr(e.Body)
		return guard(literalGuard, e.Lbrack, e)
	case *syntax.CondExpr:
		e.Cond, e.True, e.False = r.expr(e.Cond), r.expr(e.True), r.expr(e.False)
	case *syntax.DictEntry:
		e.Key, e.Value = r.key(e.Key, e.Colon), r.expr(e.Value)
	case *syntax.DictExpr:
		r.list(e.List)
		return guard(literalGuard, e.Lbrace, e)
	case *syntax.DotExpr:
		e.X = r.expr(e.X)
	case *syntax.IndexExpr:
		e.X, e.Y = r.expr(e.X), r.key(e.Y, e.Lbrack)
	case *syntax.LambdaExpr:
		r.parameters(e.Params)
		e.Body = r.expr(e.Body)
	case *syntax.ListExpr:
		r.list(e.List)
		return guard(literalGuard, e.Lbrack, e)
	case *syntax.ParenExpr:
		e.X = r.expr(e.X)
	case *syntax.SliceExpr:
		e.X, e.Lo, e.Hi, e.Step = r.expr(e.X), r.expr(e.Lo), r.expr(e.Hi), r.expr(e.Step)
		return guard(sliceGuard, e.Lbrack, e)
	case *syntax.TupleExpr:
		r.list(e.List)
		return guard(literalGuard, syntax.Start(e), e)
	default:
		r.refuse(e, "unsupported expression")
	}
	return expr
}

func (r *rewriter) clauses(all []syntax.Node) {
	for _, clause := range all {
		switch c := clause.(type) {
		case *syntax.ForClause:
			r.target(c.Vars)
			c.X = r.expr(c.X)
		case *syntax.IfClause:
			c.Cond = r.expr(c.Cond)
		}
	}
}

// isCheap reports whether x op y needs no guard, whatever the variables in it hold.
func isCheap(op syntax.Token, x, y syntax.Expr) bool {
	switch op {
	case syntax.AND, syntax.OR, syntax.SLASH, syntax.SLASHSLASH, syntax.AMP, syntax.CIRCUMFLEX, syntax.GTGT:
		return true // the dialect has no sets
	case syntax.PLUS:
		return isNumber(x) || isNumber(y)
	}
	return (op == syntax.MINUS || isComparison(op)) && (isSmall(x) || isSmall(y))
}

func isNumber(e syntax.Expr) bool {
	l, ok := unparen(e).(*syntax.Literal)
	return ok && (l.Token == syntax.INT || l.Token == syntax.FLOAT)
}

// isSmall reports whether a file cannot make the value of e large. It cannot define attributes.
func isSmall(e syntax.Expr) bool {
	switch e := unparen(e).(type) {
	case *syntax.DotExpr:
		return true
	case *syntax.Literal:
		return len(e.Raw) <= 100
	}
	return false
}

func unparen(e syntax.Expr) syntax.Expr {
	if p, ok := e.(*syntax.ParenExpr); ok {
		return unparen(p.X)
	}
	return e
}
