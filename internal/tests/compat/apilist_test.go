package compat

import (
	"fmt"
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// A listing describes an API in lines of the form "NAME: FACT".
//
// It calls a type of this module by its first public name, whether that is a definition or an alias.
// A type without one is called after the first member that exposes it, as in {wire.Request.Bill}.
// So the lines stay the same when a type moves, or when an internal type or package is renamed.
type listing struct {
	facts []string
	// implied holds weaker forms of some facts, which an earlier release may have promised.
	implied []string

	include func(name string) bool
	names   map[*types.TypeName]string
	queue   []*types.Named // all types in names, in the order in which they were found
	member  string         // the name that is being described
	unnamed int            // the number of types that are called after member
}

// listAPI describes the names of the packages that include accepts, and all types that they expose.
// Restricted to the names of a release, it calls each type as that release did, whatever was added since.
func listAPI(packages []*types.Package, include func(name string) bool) *listing {
	l := &listing{include: include, names: map[*types.TypeName]string{}}
	var objects []types.Object
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() && include(publicName(o)) {
				objects = append(objects, o)
			}
		}
	}
	for _, o := range objects {
		_, isType := o.(*types.TypeName)
		if t, ok := types.Unalias(o.Type()).(*types.Named); ok && isType && isOurs(t) && t.TypeArgs() == nil && l.names[t.Obj()] == "" {
			l.register(t, publicName(o))
		}
	}
	for _, o := range objects {
		l.object(o)
	}
	for i := 0; i < len(l.queue); i++ { // the queue grows
		l.definition(l.queue[i])
	}
	l.implementations()
	slices.Sort(l.facts)
	return l
}

func publicName(o types.Object) string {
	return strings.TrimPrefix(o.Pkg().Path(), module+"/") + "." + o.Name()
}

func isOurs(t *types.Named) bool {
	p := t.Obj().Pkg()
	return p != nil && strings.HasPrefix(p.Path()+"/", module+"/")
}

func (l *listing) register(t *types.Named, name string) {
	l.names[t.Obj()] = name
	l.queue = append(l.queue, t)
}

// begin makes name the subject of the following facts, and reports whether it is to be listed.
func (l *listing) begin(name string) bool {
	l.member, l.unnamed = name, 0
	return l.include(name)
}

func (l *listing) add(fact string)   { l.facts = append(l.facts, l.member+": "+fact) }
func (l *listing) imply(fact string) { l.implied = append(l.implied, l.member+": "+fact) }

func (l *listing) object(o types.Object) {
	l.begin(publicName(o))
	switch text := l.text(o.Type()); o := o.(type) {
	case *types.Const:
		l.add("const " + text + " = " + o.Val().ExactString())
	case *types.Var:
		l.add("var " + text)
	case *types.Func:
		l.add(text)
	case *types.TypeName:
		if text != l.member {
			l.add("type = " + text)
		}
	}
}

func (l *listing) definition(t *types.Named) {
	name := l.names[t.Obj()]
	l.begin(name)
	kind := "type" + l.typeParams(t.TypeParams()) + " "
	switch u := t.Underlying().(type) {
	case *types.Struct:
		l.add(kind + "struct")
		if types.Comparable(t) {
			l.add("comparable")
		}
		l.fields(name, t)
	case *types.Interface:
		if isSealed(u) {
			l.add(kind + "interface")
			break
		}
		// Users may implement it, so it must not gain a method.
		var methods []string
		for m := range u.Methods() {
			methods = append(methods, m.Name())
		}
		l.add(kind + "interface{" + strings.Join(methods, ", ") + "}")
		l.imply(kind + "interface")
	default:
		l.add(kind + l.text(u))
	}
	l.methods(name, t)
}

// isSealed reports whether other packages cannot implement the interface.
func isSealed(i *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

// fieldNames returns the exported fields of a struct and of all that it embeds.
func fieldNames(t types.Type, seen map[*types.Struct]bool) (names []string) {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		t = p.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	for f := range s.Fields() {
		if f.Exported() {
			names = append(names, f.Name())
		}
		if f.Embedded() {
			names = append(names, fieldNames(f.Type(), seen)...)
		}
	}
	return names
}

func (l *listing) fields(owner string, t *types.Named) {
	names := fieldNames(t, map[*types.Struct]bool{})
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		o, index, _ := types.LookupFieldOrMethod(t, true, nil, name)
		if _, isField := o.(*types.Var); !isField || !l.begin(owner+"."+name) {
			continue
		}
		fact := "field " + l.text(o.Type())
		if len(index) > 1 { // a composite literal cannot set it
			l.add("promoted " + fact)
			continue
		}
		l.add(fact)
		l.imply("promoted " + fact)
		if tag := reflect.StructTag(t.Underlying().(*types.Struct).Tag(index[0])).Get("json"); tag != "" {
			l.add("json " + tag)
		}
	}
}

func (l *listing) methods(owner string, t *types.Named) {
	ofValue := types.NewMethodSet(t)
	all := ofValue
	if !types.IsInterface(t) {
		all = types.NewMethodSet(types.NewPointer(t))
	}
	for m := range all.Methods() {
		if !m.Obj().Exported() || !l.begin(owner+"."+m.Obj().Name()) {
			continue
		}
		fact := "method" + l.signature(m.Obj().Type().(*types.Signature))
		if ofValue.Lookup(nil, m.Obj().Name()) == nil {
			l.add("pointer " + fact)
		} else {
			l.add(fact)
			l.imply("pointer " + fact)
		}
	}
}

// implementations lists the types that implement sealed interfaces, which their exported methods do not show.
func (l *listing) implementations() {
	for _, sealed := range l.queue {
		i, ok := sealed.Underlying().(*types.Interface)
		if !ok || !isSealed(i) {
			continue
		}
		for _, t := range l.queue {
			l.begin(l.names[t.Obj()])
			switch fact := "implements " + l.names[sealed.Obj()]; {
			case t == sealed || t.TypeParams() != nil:
			case types.Implements(t, i):
				l.add(fact)
				l.imply("pointer " + fact)
			case types.Implements(types.NewPointer(t), i):
				l.add("pointer " + fact)
			}
		}
	}
}

// text is like types.TypeString, but resolves aliases and leaves out the names of parameters.
func (l *listing) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // byte is uint8
	case *types.Named:
		if isOurs(t) && publicName(t.Obj()) == "internal/base/private.Of" { // users cannot reach its contents
			return "private"
		}
		if t.TypeArgs() == nil {
			return l.name(t)
		}
		return l.name(t.Origin()) + "[" + strings.Join(l.texts(slices.Collect(t.TypeArgs().Types())), ", ") + "]"
	case *types.TypeParam:
		return fmt.Sprint("T", t.Index())
	case *types.Pointer:
		return "*" + l.text(t.Elem())
	case *types.Slice:
		return "[]" + l.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), l.text(t.Elem()))
	case *types.Map:
		return "map[" + l.text(t.Key()) + "]" + l.text(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + l.text(t.Elem())
	case *types.Signature:
		return "func" + l.typeParams(t.TypeParams()) + l.signature(t)
	case *types.Struct:
		var fields []string
		for i := range t.NumFields() {
			fields = append(fields, strings.TrimSpace(t.Field(i).Name()+" "+l.text(t.Field(i).Type())+" "+t.Tag(i)))
		}
		return "struct{" + strings.Join(fields, "; ") + "}"
	case *types.Interface:
		var elements []string
		for m := range t.Methods() {
			elements = append(elements, m.Name()+l.signature(m.Signature()))
		}
		if !t.IsMethodSet() {
			elements = append(elements, l.texts(slices.Collect(t.EmbeddedTypes()))...)
		}
		return "interface{" + strings.Join(elements, "; ") + "}"
	default: // a union in a constraint
		return types.TypeString(t, func(*types.Package) string { return "" })
	}
}

func (l *listing) texts(list []types.Type) (texts []string) {
	for _, t := range list {
		texts = append(texts, l.text(t))
	}
	return texts
}

func (l *listing) name(t *types.Named) string {
	if !isOurs(t) {
		name, _, _ := strings.Cut(t.String(), "[") // without type parameters
		return name
	}
	if l.names[t.Obj()] == "" {
		route := strings.NewReplacer("{", "", "}", "").Replace(l.member)
		l.unnamed++
		if strings.HasSuffix(l.member, "}") { // found in the underlying type of one that has this route
			route += ".type"
		}
		if l.unnamed > 1 {
			route += fmt.Sprint("#", l.unnamed)
		}
		l.register(t, "{"+route+"}")
	}
	return l.names[t.Obj()]
}

func (l *listing) typeParams(list *types.TypeParamList) string {
	if list == nil {
		return ""
	}
	var constraints []types.Type
	for p := range list.TypeParams() {
		constraints = append(constraints, p.Constraint().Underlying())
	}
	return "[" + strings.Join(l.texts(constraints), ", ") + "]"
}

func (l *listing) signature(s *types.Signature) string {
	tuple := func(vars *types.Tuple) (texts []string) {
		for v := range vars.Variables() {
			texts = append(texts, l.text(v.Type()))
		}
		return texts
	}
	params, results := tuple(s.Params()), tuple(s.Results())
	if last := len(params) - 1; s.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	text := "(" + strings.Join(params, ", ") + ")"
	if len(results) > 1 {
		return text + " (" + strings.Join(results, ", ") + ")"
	}
	return strings.TrimSpace(text + " " + strings.Join(results, ""))
}
